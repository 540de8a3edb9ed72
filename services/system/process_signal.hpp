// ProcessHandle: a process held by a pidfd, so that the process that was checked is the one that gets the
// signal, even if its pid was reused meanwhile. Without pidfds, its start time is compared just before the signal.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "descriptor.hpp"
#include "kill_rules.hpp"
#include "processes.hpp"

namespace system_service {

class ProcessHandle {
 public:
  ProcessHandle(Descriptor process, const ProcessStat& stat)
      : process_(std::move(process)), pid_(stat.pid), start_ticks_(stat.start_ticks), name_(stat.name) {}

  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  /// Returns true when the process has ended already. Throws forbidden when the kernel does not permit the
  /// signal.
  bool signal(int number) const;
  /// Whether it has ended; its parent may not have reaped it yet.
  [[nodiscard]] bool has_ended() const;

 private:
  Descriptor process_;
  std::int64_t pid_, start_ticks_;
  std::string name_;
};

/// Throws method_failed when there is no such process, and the error of signal_denial.
[[nodiscard]] ProcessHandle open_process(const Processes& processes, const Machine& machine, std::int64_t pid,
                                         const KillRules& rules, std::optional<double> expected_create_time);

}  // namespace system_service
