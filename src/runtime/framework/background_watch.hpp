// BackgroundWatch: follows the timers and tasks of a C++ service, and makes its BackgroundReport.
//
// A task counts as crashed until one with the same name, started after the crash, has finished without an error or
// has run for `steady_run`.
//
// Threads: the home loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include <p2p/detail/runtime.hpp>

#include "base/time/clock.hpp"
#include "framework/background_report.hpp"

namespace p2p {

class BackgroundWatch {
 public:
  static constexpr std::chrono::seconds steady_run{10};

  void note_timer(const detail::Timer& timer, bool is_running, Instant now);

  /// Returns what `note_success` needs.
  [[nodiscard]] std::uint64_t note_start(const std::string& task, Instant now);
  void note_crash(const std::string& task);
  void note_success(const std::string& task, std::uint64_t crashes_at_start);

  [[nodiscard]] BackgroundReport report(Instant now) const;

 private:
  struct Run {
    std::string name;
    std::chrono::nanoseconds interval;
    Instant began;
  };

  struct Crash {
    std::uint64_t number;
    std::optional<Instant> restarted_at{};
  };

  std::map<const detail::Timer*, Run> runs_;
  std::map<std::string, Crash> crashed_;  // the last one, by the name of the task
  std::uint64_t crashes_ = 0;
};

}  // namespace p2p
