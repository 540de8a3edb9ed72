// HeldCall: the place of one call among those that wait on this node for an exclusive service to finish its move.
//
// Threads: the home loop.
#pragma once

#include "base/time/clock.hpp"

namespace p2p {

class HeldCall {
 public:
  /// Of all held calls. Each keeps its parameters in memory, and looks for a copy after every `pause`.
  static constexpr std::size_t max_calls = 1024, max_bytes = std::size_t{32} << 20;
  static constexpr std::chrono::milliseconds pause{100}, longest{15'000};
  /// A node that stops refuses calls before the others have heard why.
  static constexpr std::chrono::milliseconds time_for_news{2000};

  struct Totals {
    std::size_t calls = 0, bytes = 0;
    [[nodiscard]] bool has_room(std::size_t more) const {
      return calls < max_calls && bytes + more <= max_bytes;
    }
  };

  /// Whether the call may wait for another pause. It gives up before its deadline, since `timeout` would not tell the
  /// caller that the method has not run.
  [[nodiscard]] bool enter(Totals& totals, std::size_t bytes, Instant now, Instant deadline) {
    if (!has_waited()) since_ = now;
    if (now - since_ >= (is_move_known ? longest : time_for_news) || now + 2 * pause >= deadline)
      return false;
    if (has_place_) return true;
    if (!totals.has_room(bytes)) return false;
    totals = {totals.calls + 1, totals.bytes + bytes};
    has_place_ = true;
    return true;
  }
  void leave(Totals& totals, std::size_t bytes) {
    if (has_place_) totals = {totals.calls - 1, totals.bytes - bytes};
    has_place_ = false;
  }
  [[nodiscard]] bool has_waited() const { return since_ != Instant{}; }

  bool is_move_known = false;

 private:
  bool has_place_ = false;
  Instant since_{};
};

}  // namespace p2p
