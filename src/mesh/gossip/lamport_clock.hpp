// LamportClock: a logical clock that orders events across nodes: a node that has seen a time stamps only
// later ones (docs/protocol/gossip.md, section 10). A cluster has three, which begin at 1.
//
// Received times may be forged. A message therefore advances the clock by at most `stride`, later times are
// not accepted, and no clock passes `ceiling`, so it cannot overflow. If a valid cluster is further ahead, a
// few messages are enough to catch up. For a state with up to 65,536 times call horizon() once before, since
// it counts as one message.
//
// A clock at its ceiling (after thousands of forged messages encrypted with the cluster's key) stops: what it
// orders can then no longer be told apart, without further harm.
#pragma once

#include <algorithm>

#include "gossip/serf_message.hpp"

namespace p2p::gossip {

class LamportClock {
 public:
  LamportClock(LamportTime stride, LamportTime ceiling) noexcept : stride_(stride), ceiling_(ceiling) {}

  /// The next stamp.
  [[nodiscard]] LamportTime time() const noexcept { return time_; }
  /// Returns the next stamp and advances the clock.
  LamportTime tick() noexcept {
    const LamportTime stamp = time_;
    witness(stamp, ceiling_);
    return stamp;
  }

  /// The latest time that is accepted now.
  [[nodiscard]] LamportTime horizon() const noexcept { return time_ + std::min(stride_, ceiling_ - time_); }
  /// Advances the clock to after a received time. False when it is beyond the horizon: ignore the rest of the
  /// message.
  bool witness(LamportTime seen, LamportTime horizon) noexcept {
    time_ = std::max(time_, std::min({seen, horizon, ceiling_ - 1}) + 1);
    return seen <= horizon;
  }
  bool witness(LamportTime seen) noexcept { return witness(seen, horizon()); }

 private:
  LamportTime stride_, ceiling_;
  LamportTime time_ = 1;
};

/// For intents. Their times are stored in 32 bits (Record), and intents are rare: a jump of a million between
/// two messages cannot be valid.
[[nodiscard]] inline LamportClock intent_clock() { return {LamportTime{1} << 20, UINT32_MAX}; }
/// For events and queries: 2^30 messages to reach the ceiling; the stride is 13 years of ten events a second.
[[nodiscard]] inline LamportClock event_clock() { return {LamportTime{1} << 32, LamportTime{1} << 62}; }

}  // namespace p2p::gossip
