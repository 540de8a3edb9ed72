#include "node/headroom.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <memory>

#include <dirent.h>
#include <fcntl.h>
#include <malloc.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "base/processes/process_limits.hpp"

namespace p2p {
namespace {

constexpr std::size_t most_levels = 32;  // of control groups
constexpr std::uint64_t plenty =
    1ULL << 30;  // bytes; with more it does not matter how many freed ones malloc keeps

/// The first 16 KiB of a file; empty when it does not exist.
std::string read_small_file(const std::string& path) {
  const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 16384> bytes;
  const ssize_t count = fd.get() < 0 ? -1 : ::read(fd.get(), bytes.data(), bytes.size());
  return count <= 0 ? std::string() : std::string(bytes.data(), static_cast<std::size_t>(count));
}

std::optional<double> number_in(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() ? std::optional(static_cast<double>(value)) : std::nullopt;
}

std::uint64_t lower(std::optional<std::uint64_t> known, std::uint64_t found) {
  return known ? std::min(*known, found) : found;
}

/// The number after `key` at the beginning of a line.
std::optional<double> number_after(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (line.starts_with(key)) return number_in(line.substr(key.size()));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  return std::nullopt;
}

struct GroupMemory {
  std::optional<double> free;          // the lowest free share
  std::optional<std::uint64_t> bytes;  // the fewest free bytes
};

/// The memory of this process's control group and its parents.
GroupMemory memory_of_groups() {
  const std::string groups = read_small_file("/proc/self/cgroup");
  const std::size_t unified = groups.starts_with("0::") ? 0 : groups.find("\n0::");
  if (unified == groups.npos) return {};
  const std::size_t from = groups.find('/', unified);
  if (from == groups.npos) return {};
  std::string path = groups.substr(from, groups.find('\n', from) - from);
  GroupMemory least;
  for (std::size_t level = 0; level < most_levels; ++level) {
    const std::string folder = "/sys/fs/cgroup" + (path == "/" ? std::string() : path);
    if (const std::string max = read_small_file(folder + "/memory.max"); !max.empty() && max[0] != 'm') {
      const auto free = memory_free_of_group(max, read_small_file(folder + "/memory.current"),
                                             read_small_file(folder + "/memory.stat"));
      if (free && (!least.free || *free < *least.free)) least.free = free;
      if (free)
        least.bytes = lower(least.bytes, static_cast<std::uint64_t>(*free * number_in(max).value_or(0)));
    }
    if (path.size() <= 1) break;
    path.resize(std::max<std::size_t>(path.rfind('/'), 1));
  }
  return least;
}

/// What the process's own limits (ulimit -v, ulimit -d) leave.
std::optional<std::uint64_t> memory_of_limits() {
  std::optional<std::uint64_t> least;
  const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::string statm = read_small_file("/proc/self/statm");
  for (const auto& [resource, field] :
       {std::pair{RLIMIT_AS, std::size_t{0}}, std::pair{RLIMIT_DATA, std::size_t{5}}}) {
    const std::uint64_t limit = process_limit(resource);
    if (limit != RLIM_INFINITY) least = lower(least, room_below(limit, statm, field, page));
  }
  return least;
}

/// Counts only when the descriptor table is large enough for the result to matter.
std::size_t open_descriptors(std::size_t limit) {
  errno = 0;
  const std::string status = read_small_file("/proc/self/status");
  if (status.empty()) return errno == EMFILE ? limit : 0;
  if (const auto table = number_after(status, "FDSize:"); table && *table < 0.8 * static_cast<double>(limit))
    return 0;
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir("/proc/self/fd"), &::closedir);
  if (!folder) return errno == EMFILE ? limit : 0;
  std::size_t count = 0;
  while (const dirent* entry = ::readdir(folder.get())) count += entry->d_name[0] == '.' ? 0 : 1;
  return count - std::min<std::size_t>(count, 1);  // without the one that reads the directory
}

std::uint64_t allocated_but_unused() {
#if __GLIBC_PREREQ(2, 33)
  return ::mallinfo2().fordblks;
#else
  return static_cast<unsigned>(::mallinfo().fordblks);  // too low above 4 GiB, which errs on the safe side
#endif
}

}  // namespace

std::optional<double> memory_free_of(std::string_view meminfo) {
  const auto total = number_after(meminfo, "MemTotal:"), available = number_after(meminfo, "MemAvailable:");
  if (!total || !available || *total <= 0) return std::nullopt;
  return std::min(1.0, *available / *total);
}

std::optional<double> memory_free_of_group(std::string_view max, std::string_view current,
                                           std::string_view stat) {
  const auto limit = number_in(max), used = number_in(current);
  if (!limit || !used || *limit <= 0) return std::nullopt;
  const double file = number_after(stat, "inactive_file ").value_or(0);
  return std::clamp((*limit - *used + std::min(file, *used)) / *limit, 0.0, 1.0);
}

std::uint64_t room_below(std::uint64_t limit, std::string_view statm, std::size_t field, std::uint64_t page) {
  for (; field > 0 && !statm.empty(); --field)
    statm.remove_prefix(std::min(statm.find(' ') + 1, statm.size()));
  const auto used = static_cast<std::uint64_t>(number_in(statm).value_or(0)) * page;
  return limit - std::min(limit, used);
}

Headroom Headroom::read() {
  Headroom now;
  const std::string machine = read_small_file("/proc/meminfo");
  now.memory_free = memory_free_of(machine);
  if (const auto available = number_after(machine, "MemAvailable:"))
    now.memory_bytes = static_cast<std::uint64_t>(*available * 1024);
  const GroupMemory group = memory_of_groups();
  if (group.free && (!now.memory_free || *group.free < *now.memory_free)) now.memory_free = group.free;
  std::optional<std::uint64_t> limited = memory_of_limits();
  if (group.bytes) limited = lower(limited, *group.bytes);
  if (limited && *limited < plenty) *limited += allocated_but_unused();
  if (limited) now.memory_bytes = lower(now.memory_bytes, *limited);
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
    now.descriptor_limit = static_cast<std::size_t>(limit.rlim_cur);
    now.descriptors = open_descriptors(now.descriptor_limit);
  }
  return now;
}

}  // namespace p2p
