#include "host/unit_cgroup.hpp"

#include <charconv>

#include "base/files/read_text.hpp"

namespace p2p {
namespace {

/// Version 1 has one tree for each controller, whose name is the first part of the file's.
std::string cgroup_file(const UnitCgroup& group, const std::string& name) {
  if (group.path.empty()) return {};
  std::string text = read_text(group.root + group.path + '/' + name);
  if (!text.empty()) return text;
  return read_text(group.root + '/' + name.substr(0, name.find('.')) + group.path + '/' + name);
}

/// The number after `prefix`. 0 for no limit, which is written as "max", -1 or nearly INT64_MAX.
std::int64_t cgroup_number(std::string_view text, std::string_view prefix = {}) {
  const std::size_t at = text.find(prefix);
  std::int64_t value = 0;
  if (at != text.npos) (void)std::from_chars(text.begin() + at + prefix.size(), text.end(), value);
  return value < 0 || value > INT64_MAX / 128 ? 0 : value;
}

std::int64_t cgroup_cpu_percent(const UnitCgroup& group) {
  std::string text = cgroup_file(group, "cpu.max");
  if (text.empty())
    text = cgroup_file(group, "cpu.cfs_quota_us") + ' ' + cgroup_file(group, "cpu.cfs_period_us");
  const std::int64_t period = cgroup_number(text, " ");
  return period == 0 ? 0 : 100 * cgroup_number(text) / period;
}

std::int64_t cgroup_memory_mib(const UnitCgroup& group) {
  std::string text = cgroup_file(group, "memory.max");
  if (text.empty()) text = cgroup_file(group, "memory.limit_in_bytes");
  return cgroup_number(text) / 1024 / 1024;
}

std::vector<LimitInForce> with_process_limits(std::vector<LimitInForce> all,
                                              const ProcessSettings::Limits& wanted) {
  all.push_back({"processes", wanted.processes});
  all.push_back({"open_files", wanted.open_files, LimitInForce::By::kernel});
  std::erase_if(all, [](const LimitInForce& limit) { return limit.value == 0; });
  return all;
}

}  // namespace

std::vector<LimitInForce> UnitCgroup::limits(const ProcessSettings::Limits& wanted) const {
  const auto limit = [](const char* name, std::int64_t asked, std::int64_t found, const char* controller) {
    if (found > 0) return LimitInForce{name, found, LimitInForce::By::kernel};
    return LimitInForce{name, asked, LimitInForce::By::polling, controller};
  };
  return with_process_limits(
      {limit("memory_mib", wanted.memory_mib, cgroup_memory_mib(*this), "memory"),
       limit("cpu_percent", wanted.cpu_percent, cgroup_cpu_percent(*this), "cpu"),
       limit("tasks", wanted.tasks, cgroup_number(cgroup_file(*this, "pids.max")), "pids")},
      wanted);
}

std::optional<std::int64_t> UnitCgroup::memory_bytes() const {
  const std::string lines = '\n' + cgroup_file(*this, "memory.stat");
  if (lines.size() == 1) return std::nullopt;
  std::int64_t bytes = 0;
  for (const char* key : {"\nanon ", "\nfile_mapped ", "\nrss ", "\nmapped_file "})  // two for each version
    bytes += cgroup_number(lines, key);
  return bytes;
}

std::int64_t UnitCgroup::memory_kills() const {
  const std::string lines = cgroup_file(*this, "memory.events") + cgroup_file(*this, "memory.oom_control");
  if (lines.contains("\noom 0\n")) return 0;  // then the whole machine was out of memory
  return cgroup_number(lines, "\noom_kill ");
}

std::vector<LimitInForce> limits_without_unit(const ProcessSettings::Limits& wanted) {
  return with_process_limits({{"memory_mib", wanted.memory_mib}, {"cpu_percent", wanted.cpu_percent}},
                             wanted);
}

ProcessSettings::Limits polled_limits(ProcessSettings::Limits limits,
                                      const std::vector<LimitInForce>& in_force) {
  for (const LimitInForce& limit : in_force) {
    if (limit.by != LimitInForce::By::kernel) continue;
    if (limit.name == "memory_mib") limits.memory_mib = 0;
    if (limit.name == "cpu_percent") limits.cpu_percent = 0;
    if (limit.name == "tasks") limits.tasks = 0;
  }
  return limits;
}

}  // namespace p2p
