// LoopStall: decides when to log that an event loop is blocked: at first, after 10 s, after 60 s, then every
// 10 minutes, and when it runs again. Pure: the time is an argument.
#pragma once

#include <chrono>
#include <optional>

#include "base/time/clock.hpp"

namespace p2p {

class LoopStall {
 public:
  static constexpr std::chrono::seconds degraded_after{
      2};  ///< after this time without a turn the node is degraded

  struct Report {
    bool over = false;
    std::chrono::nanoseconds time{0};  ///< how long the loop has been blocked, or was
  };
  /// `stalled_for`: the time since the loop's last turn.
  std::optional<Report> update(Instant now, std::chrono::nanoseconds stalled_for);

 private:
  std::optional<Instant> since_;
  Instant next_report_;
};

}  // namespace p2p
