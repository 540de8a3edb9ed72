#include "node/loop_stall.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

std::chrono::nanoseconds next_report_after(std::chrono::nanoseconds stalled_for) {
  if (stalled_for < 10s) return 10s;
  if (stalled_for < 60s) return 60s;
  return stalled_for < 10min ? 10min : stalled_for + 10min;
}

}  // namespace

std::optional<LoopStall::Report> LoopStall::update(Instant now, std::chrono::nanoseconds stalled_for) {
  if (stalled_for > degraded_after) {
    if (since_ && now < next_report_) return std::nullopt;
    if (!since_) since_ = now - stalled_for;
    next_report_ = *since_ + next_report_after(now - *since_);
    return Report{false, now - *since_};
  }
  if (!since_) return std::nullopt;
  const Report over{true, now - stalled_for - *since_};
  since_.reset();
  return over;
}

}  // namespace p2p
