// Awareness: this node's own health score (Lifeguard's local health awareness); 0 is healthy. A node that
// misses responses which others receive is probably slow itself, and allows more time for probes.
#pragma once

#include <algorithm>
#include <cstdint>

namespace p2p::gossip {

class Awareness {
 public:
  explicit Awareness(std::uint32_t max_score) noexcept : max_score_(static_cast<std::int32_t>(max_score)) {}

  void degrade(std::int32_t by) noexcept { score_ = std::clamp(score_ + by, 0, max_score_); }
  void improve() noexcept { degrade(-1); }
  [[nodiscard]] std::uint32_t score() const noexcept { return static_cast<std::uint32_t>(score_); }
  /// `interval`, extended according to the score.
  [[nodiscard]] std::int64_t scale(std::int64_t interval) const noexcept { return interval * (score_ + 1); }

 private:
  std::int32_t max_score_;
  std::int32_t score_ = 0;
};

}  // namespace p2p::gossip
