// GroupUsage: memory, CPU time and number of the processes of a service. ResourceLimiter decides when they
// exceed their limits for too long.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "base/time/clock.hpp"
#include "framework/service_settings.hpp"

namespace p2p {

/// Part of the reason for each end of a process at its limit of memory, whoever enforces that.
inline constexpr std::string_view too_much_memory = "used too much memory";

struct GroupUsage {
  std::int64_t processes = 0, resident_bytes = 0;
  std::chrono::nanoseconds cpu{0};  ///< total, including child processes that have ended
  std::int64_t tasks = 0;           ///< threads
};

[[nodiscard]] std::vector<std::int64_t> children_of(std::int64_t pid);
/// The usage of `leader` and all its descendants, from /proc. Threads: any.
[[nodiscard]] GroupUsage read_group_usage(pid_t leader);
/// The memory of `leader` and its descendants as proportional set size (PSS), which counts shared pages once.
/// More expensive for the kernel than resident_bytes.
[[nodiscard]] std::int64_t proportional_set_size(pid_t leader);
/// read_group_usage, with the proportional set size if the memory seems to exceed `limit` bytes; 0: no limit.
[[nodiscard]] GroupUsage measure_group(pid_t leader, std::int64_t limit);

/// Up to how many bytes a process may allocate (RLIMIT_DATA) that has allocated `allocated`, in a group that uses
/// `used` of `limit` bytes. The kernel counts what is reserved too, such as 8 MiB for the stack of each idle
/// thread; the limit is meant for what is used. So there is room to reserve, until nearly all is used: from then
/// on a further allocation fails, which a service survives, and not only the whole process.
[[nodiscard]] std::int64_t allocation_limit(std::int64_t limit, std::int64_t used, std::int64_t allocated);
/// Sets that limit for `leader` and all its descendants. Threads: any.
void limit_allocations(pid_t leader, std::int64_t limit, std::int64_t used);

/// Checks the usage against the limits; call it once per second.
class ResourceLimiter {
 public:
  static constexpr std::chrono::seconds breach_time{3}, cpu_window{10};

  explicit ResourceLimiter(const ProcessSettings::Limits& limits) : limits_(limits) {}

  /// Why the processes must be stopped: "used too much memory: 612 MiB, the limit is 512"; empty within the
  /// limits.
  [[nodiscard]] std::string check(const GroupUsage& usage, Instant now);
  /// Whether the reason of the last check was the limit of memory.
  [[nodiscard]] bool is_memory_exceeded() const noexcept { return is_memory_exceeded_; }

 private:
  /// Whether a limit has been exceeded for `breach_time`.
  [[nodiscard]] bool is_exceeded_too_long(bool breached, Instant& since, Instant now) const;

  ProcessSettings::Limits limits_;
  Instant memory_since_{}, processes_since_{}, tasks_since_{}, cpu_since_{};
  std::chrono::nanoseconds cpu_then_{0};
  bool is_memory_exceeded_ = false;
};

}  // namespace p2p
