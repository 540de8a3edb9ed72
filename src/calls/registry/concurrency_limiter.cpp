// The limiter, and how CallRunner uses it. It is kept out of CallRunner's other files because few methods
// have a limit.
#include "registry/concurrency_limiter.hpp"

#include <algorithm>

#include "registry/call_runner.hpp"
#include "registry/concurrency_slot.hpp"

namespace p2p {

void ConcurrencyLimiter::check_capacity(const std::string& path) const {
  if (running_ < limit_ || waiting_.size() < 2 * limit_) return;
  throw Error(Errc::overloaded,
              path + " is at its max_concurrency: " + std::to_string(running_) +
                  (running_ == 1 ? " call" : " calls") + " running, " + std::to_string(waiting_.size()) +
                  " queued; retry later",
              Value{{"retry_after", 1}});
}

bool ConcurrencyLimiter::try_acquire(CallRecord& record) {
  record.in_limiter = true;
  if (running_ < limit_ && waiting_.empty()) {
    ++running_;
    return true;
  }
  record.is_queued = true;
  waiting_.push_back(&record);
  return false;
}

void ConcurrencyLimiter::release(CallRecord& record) {
  if (!std::exchange(record.in_limiter, false)) return;  // it never reached the limiter
  record.is_queued = false;
  if (const auto place = std::find(waiting_.begin(), waiting_.end(), &record); place != waiting_.end())
    waiting_.erase(place);
  else if (record.slot != nullptr)
    record.slot->take_over();
  else
    --running_;
}

CallRecord* ConcurrencyLimiter::admit_next() {
  if (waiting_.empty() || running_ >= limit_) return nullptr;
  CallRecord* record = waiting_.front();
  waiting_.pop_front();
  ++running_;
  return record;
}

void CallRunner::release_limiter(CallRecord& record) {
  ConcurrencyLimiter& gate = *record.method->limiter;
  gate.release(record);
  record.slot.reset();
  admit_waiting(gate);
}

/// Posted, not called directly: the caller may be in the middle of another operation.
void CallRunner::admit_waiting(ConcurrencyLimiter& limiter) {
  while (CallRecord* record = limiter.admit_next())
    executor_.post([this, record, serial = record->serial] {
      if (record->serial != serial || !std::exchange(record->is_queued, false)) return;
      run_step(&record->context, record->frame.handle);
    });
}

/// The method has not begun and will not, so there is nothing to stop.
void CallRunner::end_queued(CallRecord& record, Errc code) {
  record.is_queued = false;
  stats_.end_failed(record.method->stats, code);
  if (!record.audited_params.is_null()) audit_service_call(record, errc_name(code));
  release_record(record);
}

}  // namespace p2p
