#include "host/group_usage.hpp"

#include <algorithm>
#include <charconv>
#include <csignal>
#include <filesystem>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/files/read_text.hpp"

namespace p2p {
namespace {

constexpr std::int64_t mib = 1024 * 1024, most_processes = 10'000;
constexpr int times_begin = 14, times_end = 17, thread_count = 20,
              resident = 24;  // fields of /proc/PID/stat, proc(5)

std::vector<std::int64_t> numbers_in(std::string_view text) {
  std::vector<std::int64_t> numbers;
  for (const char* at = text.data(); at < text.data() + text.size();) {
    std::int64_t number = 0;
    const auto [next, error] = std::from_chars(at, text.data() + text.size(), number);
    if (error == std::errc()) numbers.push_back(number);
    at = next + 1;
  }
  return numbers;
}

/// In a unit with ProtectProc, /proc omits a process that is not dumpable, such as a task, even for its own account.
bool is_hidden_process(std::int64_t pid) {
  return ::access(("/proc/" + std::to_string(pid)).c_str(), F_OK) != 0 &&
         ::kill(static_cast<pid_t>(pid), 0) == 0;
}

/// Reads all of /proc, which in such a unit has only the processes of its account.
std::vector<std::int64_t> children_of_hidden(std::int64_t parent) {
  std::vector<std::int64_t> children;
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc", error), end; !error && it != end;
       it.increment(error)) {
    const std::vector<std::int64_t> pid = numbers_in(it->path().filename().native());
    if (pid.empty()) continue;
    const std::string stat = read_text(it->path().string() + "/stat");
    const auto name_end = stat.rfind(')');
    if (name_end == stat.npos || name_end + 4 > stat.size()) continue;
    const std::vector<std::int64_t> fields = numbers_in(std::string_view(stat).substr(name_end + 4));
    if (!fields.empty() && fields.front() == parent) children.push_back(pid.front());
  }
  return children;
}

void add(std::int64_t pid, GroupUsage& usage) {
  const std::string stat = read_text("/proc/" + std::to_string(pid) + "/stat");
  if (stat.empty() && usage.processes < most_processes && is_hidden_process(pid)) {
    ++usage.processes;
    for (const std::int64_t child : children_of_hidden(pid)) add(child, usage);
  }
  const auto name_end = stat.rfind(')');  // the process name may contain any character
  if (name_end == stat.npos || name_end + 4 > stat.size() || usage.processes >= most_processes) return;
  constexpr int first = 4;  // number of the first field after name and state
  const std::vector<std::int64_t> fields = numbers_in(std::string_view(stat).substr(name_end + 4));
  if (fields.size() <= resident - first) return;
  ++usage.processes;
  usage.tasks += fields[thread_count - first];
  usage.resident_bytes += fields[resident - first] * ::sysconf(_SC_PAGESIZE);
  for (int field = times_begin; field <= times_end; ++field)
    usage.cpu += std::chrono::nanoseconds(fields[static_cast<std::size_t>(field - first)] * 1'000'000'000 /
                                          ::sysconf(_SC_CLK_TCK));
  for (const std::int64_t child : children_of(pid)) add(child, usage);
}

}  // namespace

/// /proc lists child processes by the thread that created them.
std::vector<std::int64_t> children_of(std::int64_t pid) {
  std::vector<std::int64_t> children;
  std::error_code error;
  const std::string tasks = "/proc/" + std::to_string(pid) + "/task";
  for (std::filesystem::directory_iterator it(tasks, error), end; !error && it != end; it.increment(error))
    for (const std::int64_t child : numbers_in(read_text(it->path().string() + "/children")))
      children.push_back(child);
  return error && is_hidden_process(pid) ? children_of_hidden(pid) : children;
}

GroupUsage read_group_usage(pid_t leader) {
  GroupUsage usage;
  add(leader, usage);
  return usage;
}

std::int64_t proportional_set_size(pid_t leader) {
  const std::string text = read_text("/proc/" + std::to_string(leader) + "/smaps_rollup");
  const auto at = text.find("\nPss:");
  std::int64_t bytes = 0;
  if (at != text.npos)
    for (const std::int64_t kib : numbers_in(std::string_view(text).substr(at + 5, 32)))
      if (bytes == 0) bytes = kib * 1024;
  for (const std::int64_t child : children_of(leader))
    bytes += proportional_set_size(static_cast<pid_t>(child));
  return bytes;
}

GroupUsage measure_group(pid_t leader, std::int64_t limit) {
  GroupUsage usage = read_group_usage(leader);
  if (limit > 0 && usage.resident_bytes > limit) usage.resident_bytes = proportional_set_size(leader);
  return usage;
}

std::int64_t allocation_limit(std::int64_t limit, std::int64_t used, std::int64_t allocated) {
  constexpr std::int64_t room_to_reserve = 1024 * mib;  // 128 stacks; also what a runaway can use in a second
  const bool nearly_full = used > limit / 10 * 9;
  return std::max(limit,
                  allocated + std::max<std::int64_t>(limit - used, 0) + (nearly_full ? 0 : room_to_reserve));
}

void limit_allocations(pid_t leader, std::int64_t limit, std::int64_t used) {
  constexpr std::size_t data = 5;  // of /proc/PID/statm, in pages
  const std::vector<std::int64_t> pages = numbers_in(read_text("/proc/" + std::to_string(leader) + "/statm"));
  rlimit current{};
  if (pages.size() <= data || ::prlimit(leader, RLIMIT_DATA, nullptr, &current) != 0) return;
  const std::int64_t bytes = allocation_limit(limit, used, pages[data] * ::sysconf(_SC_PAGESIZE));
  current.rlim_cur = std::min(static_cast<rlim_t>(bytes), current.rlim_max);
  ::prlimit(leader, RLIMIT_DATA, &current, nullptr);
  for (const std::int64_t child : children_of(leader))
    limit_allocations(static_cast<pid_t>(child), limit, used);
}

bool ResourceLimiter::is_exceeded_too_long(bool breached, Instant& since, Instant now) const {
  if (!breached) since = {};
  if (breached && since == Instant{}) since = now;
  return breached && now - since >= breach_time;
}

std::string ResourceLimiter::check(const GroupUsage& usage, Instant now) {
  const std::int64_t memory = usage.resident_bytes / mib;
  is_memory_exceeded_ =
      is_exceeded_too_long(limits_.memory_mib > 0 && memory > limits_.memory_mib, memory_since_, now);
  if (is_memory_exceeded_)
    return fmt::format("{}: {} MiB, the limit is {} (limits.memory_mib in service.toml)", too_much_memory,
                       memory, limits_.memory_mib);
  if (is_exceeded_too_long(limits_.processes > 0 && usage.processes > limits_.processes, processes_since_,
                           now))
    return fmt::format("had too many processes: {}, the limit is {} (limits.processes in service.toml)",
                       usage.processes, limits_.processes);
  if (is_exceeded_too_long(limits_.tasks > 0 && usage.tasks > limits_.tasks, tasks_since_, now))
    return fmt::format(
        "had too many processes and threads: {}, the limit is {} (limits.tasks in service.toml)", usage.tasks,
        limits_.tasks);
  if (cpu_since_ != Instant{} && now - cpu_since_ < cpu_window) return {};
  const auto used = usage.cpu - std::exchange(cpu_then_, usage.cpu);
  const auto window = now - std::exchange(cpu_since_, now);
  if (limits_.cpu_percent == 0 || window > 2 * cpu_window) return {};  // the first measurement
  const std::int64_t percent = used / (window / 100);
  if (percent <= limits_.cpu_percent) return {};
  return fmt::format(
      "used too much CPU: {} % of a core, the limit is {} (limits.cpu_percent in service.toml)", percent,
      limits_.cpu_percent);
}

}  // namespace p2p
