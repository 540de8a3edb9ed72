#include "files/copy_spread.hpp"

#include <algorithm>

namespace p2p {

std::optional<CopySpread::Step> CopySpread::next() {
  if (started_ == copies_left_.size() || running_ == max_running) return std::nullopt;
  if (begins_batch(started_) && running_ > 0) return std::nullopt;
  Step step{started_};
  if (const auto best = std::ranges::max_element(copies_left_); *best > 0) {
    --*best;
    step.source = static_cast<std::size_t>(best - copies_left_.begin());
  } else if (!passes_on_ || client_sent_ < client_copies || running_ == 0) {
    ++client_sent_;
  } else {
    return std::nullopt;
  }
  ++started_;
  ++running_;
  return step;
}

void CopySpread::finish(const Step& step, bool can_serve, bool used_source) {
  --running_;
  if (can_serve && passes_on_) copies_left_[step.node] = node_copies;
  if (used_source) return;
  step.source ? ++copies_left_[*step.source] : --client_sent_;
}

}  // namespace p2p
