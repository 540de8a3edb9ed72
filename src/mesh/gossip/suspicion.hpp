// Suspicion: the time that a suspected member has to refute (docs/protocol/gossip.md, section 7). It is
// declared dead at `deadline()`; each further node that suspects it brings the deadline nearer. Shortly
// before, it is pinged once more.
//
// It has no timer; Membership keeps it with the member's name.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gossip/config.hpp"

namespace p2p::gossip {

class Suspicion {
 public:
  struct Timing {
    TimePoint min_timeout = 0, max_timeout = 0;
    std::uint32_t confirmations = 0;  ///< after so many the timeout is the shortest
    TimePoint final_ping_lead = 0;    ///< how long before the deadline the member is pinged once more

    /// For a cluster of `n` nodes.
    [[nodiscard]] static Timing for_cluster(const SwimConfig& config, std::size_t n);
  };

  Suspicion(Timing terms, std::string accuser, TimePoint now);

  /// True when `accuser` is new and still shortens the deadline.
  bool confirm(std::string_view accuser);
  [[nodiscard]] TimePoint deadline() const noexcept { return deadline_; }
  /// When to act next: for the final ping, then at the deadline.
  [[nodiscard]] TimePoint due() const noexcept {
    return final_ping_sent_ ? deadline_ : std::max(started_at_, deadline_ - timing_.final_ping_lead);
  }
  /// True once, if there is still time for a response to the final ping.
  [[nodiscard]] bool take_final_ping(TimePoint now) noexcept {
    return !std::exchange(final_ping_sent_, true) && now < deadline_;
  }

 private:
  Timing timing_;
  TimePoint started_at_, deadline_;
  bool final_ping_sent_ = false;
  std::vector<std::string> accusers_;
};

}  // namespace p2p::gossip
