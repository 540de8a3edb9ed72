// Slowdown: the factor by which gossip stretches its intervals and timeouts while this machine is short of CPU time, which
// shows in late timers. At normal speed, such a node would suspect healthy members, and handling those suspicions would take
// still more CPU time on all nodes. A single late timer, as after a suspended process, changes nothing.
#pragma once

#include <algorithm>
#include <cstdint>

#include "gossip/action.hpp"

namespace p2p {

class Slowdown {
 public:
  static constexpr gossip::TimePoint late = 100 * gossip::milliseconds_us;
  static constexpr std::int64_t max_factor = 8;
  /// The factor falls by one in this time without a late timer. A sudden return to normal could renew the overload.
  static constexpr gossip::TimePoint recovery_step = 3 * gossip::seconds_us;

  [[nodiscard]] std::int64_t factor() const noexcept { return std::max<std::int64_t>(level_, 1); }

  /// A timer that was due at `due` runs at `now`.
  void on_timer(gossip::TimePoint due, gossip::TimePoint now) noexcept {
    if (now - due >= late && due > late_at_) {  // timers that were waiting together count once
      level_ = std::clamp<std::int64_t>(2 * level_, 1, max_factor);
      changed_at_ = late_at_ = now;
    } else if (level_ > 0 && now - changed_at_ >= recovery_step) {
      --level_;
      changed_at_ = now;
    }
  }

 private:
  std::int64_t level_ = 0;
  gossip::TimePoint changed_at_ = 0, late_at_ = 0;
};

}  // namespace p2p
