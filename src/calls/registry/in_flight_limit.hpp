// InFlightLimit: limits the number of calls that run on this node. A loop knows its own count exactly and
// refreshes the sum of the others only once every few admissions, so that loops do not share a counter for
// each call. The limit can be exceeded by an eighth at most; with one loop it is exact.
//
// Threads: the loop's own.
#pragma once

#include <algorithm>
#include <cstddef>

#include "telemetry/call_stats.hpp"

namespace p2p {

class InFlightLimit {
 public:
  InFlightLimit(const CallStats& stats, std::size_t limit)
      : stats_(stats), other_loops_(stats.table().loops() - 1) {
    set_limit(limit);
  }

  void set_limit(std::size_t limit) noexcept {
    limit_ = limit;
    if (other_loops_ > 0) stride_ = std::max<std::size_t>(1, limit / (8 * (other_loops_ + 1)));
    until_refresh_ = 0;
  }
  [[nodiscard]] std::size_t limit() const noexcept { return limit_; }

  /// Checked before each admission.
  [[nodiscard]] bool is_reached() noexcept {
    if (other_loops_ == 0) return stats_.running() >= limit_;
    if (until_refresh_ == 0 || stats_.running() + running_on_others_ >= limit_) refresh();
    --until_refresh_;
    return stats_.running() + running_on_others_ >= limit_;
  }

 private:
  void refresh() noexcept {
    const std::size_t running_here = stats_.running(), all = stats_.table().running();
    running_on_others_ = all > running_here ? all - running_here : 0;
    until_refresh_ = stride_;
  }

  const CallStats& stats_;
  const std::size_t other_loops_;  // number of other loops
  std::size_t limit_ = 0, stride_ = 1;
  std::size_t running_on_others_ = 0, until_refresh_ = 0;
};

}  // namespace p2p
