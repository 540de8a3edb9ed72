#include "notify/delivery_order.hpp"

#include <algorithm>

#include "base/time/backoff.hpp"

namespace p2p {
namespace {

constexpr Backoff<std::chrono::seconds> delivery_retries{std::chrono::seconds(2), std::chrono::minutes(5)};
constexpr std::size_t substitute_excerpt_bytes = 600;

}  // namespace

bool DeliveryOrder::is_due(const NotifyOutbox& outbox) const {
  const Instant now = outbox.ledger.clock.now();
  return now >= retry_at_ || (now >= news_at_ && outbox.has_news());
}

Value DeliveryOrder::next(const NotifyOutbox& outbox) {
  if (!outbox.holds(attempt_.id)) attempt_ = {outbox.oldest()};
  if (attempt_.id.empty()) return {};
  if (attempt_.form == Form::original) return outbox.message(attempt_.id);
  return outbox.substitute(attempt_.id, attempt_.form == Form::shortened ? substitute_excerpt_bytes : 0);
}

bool DeliveryOrder::advance(const NotifyOutbox& outbox, const DeliveryOutcome& outcome) {
  if (attempt_.form == Form::original) {
    attempt_.form = Form::shortened;
    attempt_.refusal = failure_with_answer(outcome);
  } else if (attempt_.form == Form::shortened) {
    attempt_.form = Form::bare;
  } else {
    outbox.set_aside(attempt_.id);
    attempt_ = {attempt_.is_oldest ? outbox.later() : "", false};
  }
  return !attempt_.id.empty();
}

void DeliveryOrder::finish(const NotifyOutbox& outbox, const DeliveryOutcome& outcome) {
  if (outcome.result) {
    outbox.delivered(attempt_.id, attempt_.refusal);
    outbox.note(outcome);
    *this = {};
    return;
  }
  outbox.note(outcome);
  const Instant now = outbox.ledger.clock.now();
  retry_at_ = news_at_ = now + outcome.retry_after;
  if (outcome.is_refusal() && advance(outbox, outcome)) return;
  // If it started again after a rate limit, the refused original could use up each allowance.
  if (outcome.status != 429) attempt_ = {};
  retry_at_ = std::max<Instant>(retry_at_, now + delivery_retries.pause(failures_++));
  news_at_ = outcome.is_refusal() ? std::max<Instant>(news_at_, now + longest_pause_for_news) : retry_at_;
}

void DeliveryOrder::finish_heartbeat(const NotifyOutbox& outbox, const DeliveryOutcome& outcome,
                                     std::chrono::milliseconds interval) {
  using std::chrono::milliseconds;
  outbox.note(outcome);
  if (outcome.result)
    failures_ = 0;
  else
    interval = std::max<milliseconds>(outcome.retry_after,
                                      std::min<milliseconds>(interval, delivery_retries.pause(failures_++)));
  retry_at_ = news_at_ = outbox.ledger.clock.now() + interval;
}

}  // namespace p2p
