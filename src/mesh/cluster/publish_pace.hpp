// PublishPace: when gossip may publish the next view of the cluster. Each view costs time in proportion to the number of
// members. A single change is published at once. While changes keep coming, the pause between views doubles up to a limit
// that grows with the cluster, so that a storm of suspicions cannot take the CPU time that the nodes need to end it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "gossip/action.hpp"

namespace p2p {

class PublishPace {
 public:
  static constexpr gossip::TimePoint shortest_pause = 50 * gossip::milliseconds_us;
  static constexpr gossip::TimePoint pause_per_member = 5 * gossip::milliseconds_us;
  static constexpr gossip::TimePoint longest_pause = 2 * gossip::seconds_us;

  [[nodiscard]] gossip::TimePoint earliest() const noexcept { return published_at_ + pause_; }

  /// `slowdown` multiplies the limit.
  void published(gossip::TimePoint now, std::size_t members, std::int64_t slowdown = 1) noexcept {
    const gossip::TimePoint limit =
        slowdown *
        std::clamp(static_cast<gossip::TimePoint>(members) * pause_per_member, shortest_pause, longest_pause);
    const bool was_quiet = now - earliest() > limit;
    pause_ = was_quiet ? shortest_pause : std::min(2 * pause_, limit);
    published_at_ = now;
  }

 private:
  gossip::TimePoint published_at_ = 0, pause_ = shortest_pause;
};

}  // namespace p2p
