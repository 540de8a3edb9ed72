#include "events/delivery_history.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

void DeliveryHistory::succeed() {
  ++successes_;
  rejected_in_a_row_ = missed_in_a_row_ = 0;
}

void DeliveryHistory::fail(FailedDelivery failure, Instant now) {
  if (failure.kind == Kind::missed) {
    if (missed_in_a_row_++ == 0) missed_since_ = now;
    last_missed_ = now;
  } else {
    if (rejected_in_a_row_++ == 0) {
      std::ranges::rotate(relapses_, relapses_.begin() + 1);
      relapses_.back() = now;
    }
    missed_in_a_row_ = 0;
    last_rejected_ = now;
  }
  Failures& failures = of(failure.kind);
  ++failures.count;
  failures.last = std::move(failure);
}

void DeliveryHistory::set_running(bool is_running) {
  if (is_running && !is_running_) missed_in_a_row_ = 0;
  is_running_ = is_running;
}

const FailedDelivery* DeliveryHistory::problem(Instant now) const {
  const Instant missed_until = is_running_ ? last_missed_ : now;
  if (missed_in_a_row_ >= repeated && missed_until - missed_since_ >= restart_time &&
      now - missed_until < problem_lifetime)
    return &missed_.last;
  const bool keeps_rejecting = rejected_in_a_row_ >= repeated && now - last_rejected_ < problem_lifetime;
  return keeps_rejecting || relapses_.front() > now - relapse_window ? &rejected_.last : nullptr;
}

std::optional<DeliveryHistory::Line> DeliveryHistory::take_line(Kind kind, Instant now) {
  Failures& failures = of(kind);
  if (failures.logged == failures.count || now < failures.next_line) return std::nullopt;
  failures.next_line = std::min(now, Instant::max() - log_interval) + log_interval;
  return Line{failures.last.detail, failures.count - std::exchange(failures.logged, failures.count)};
}

}  // namespace p2p
