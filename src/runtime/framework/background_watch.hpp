// BackgroundWatch: follows the timers and tasks of a C++ service, and makes its BackgroundReport.
//
// A task counts as crashed until one with the same name, started after the crash, has finished without an error.
//
// Threads: the home loop.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <p2p/detail/runtime.hpp>

#include "base/time/clock.hpp"
#include "framework/background_report.hpp"

namespace p2p {

class BackgroundWatch {
 public:
  void note_timer(const detail::Timer& timer, bool is_running, Instant now);

  /// Read it when a task starts, and pass it to `note_success`.
  [[nodiscard]] std::uint64_t crashes() const noexcept { return crashes_; }
  void note_crash(const std::string& task);
  void note_success(const std::string& task, std::uint64_t crashes_at_start);

  [[nodiscard]] BackgroundReport report(Instant now) const;

 private:
  struct Run {
    std::string name;
    std::chrono::nanoseconds interval;
    Instant began;
  };

  std::map<const detail::Timer*, Run> runs_;
  std::map<std::string, std::uint64_t> crashed_;  // by name: the number of its last crash
  std::uint64_t crashes_ = 0;
};

}  // namespace p2p
