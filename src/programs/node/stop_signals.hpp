// StopSignals: what a signal that asks the node to stop means. The second one ends it at once.
//
// GNU `timeout` sends SIGTERM to its command and then to the command's process group, so that a node gets it twice, and
// then SIGCONT. When SIGCONT arrives, the two count as one.
//
// Threads: one.
#pragma once

#include <chrono>
#include <csignal>

#include "base/time/clock.hpp"

namespace p2p {

class StopSignals {
 public:
  static constexpr std::chrono::milliseconds window{100};  ///< in which a repetition may be that of `timeout`

  enum class Action {
    none,
    stop,
    end_at_once,
    end_soon,  ///< after `window`, unless SIGCONT arrives
    stay       ///< SIGCONT has arrived: `end_soon` no longer counts
  };

  /// `is_stopping`: the node stops already, for whatever reason.
  [[nodiscard]] Action receive(int number, Instant now, bool is_stopping) {
    if (number == SIGCONT) {
      continued_at_ = now;
      return Action::stay;
    }
    if (!is_stopping) {
      first_ = number;
      stopped_at_ = now;
      return Action::stop;
    }
    if (number != first_ || now - stopped_at_ >= window) return Action::end_at_once;
    return continued_at_ >= stopped_at_ ? Action::none : Action::end_soon;
  }

 private:
  int first_ = 0;
  Instant stopped_at_{}, continued_at_{};
};

}  // namespace p2p
