#include "registry/concurrency_slot.hpp"

#include <utility>

#include "registry/call_runner.hpp"

namespace p2p {

std::shared_ptr<ConcurrencySlot> ConcurrencySlot::of(const Context& context) {
  auto* const record = static_cast<CallRecord*>(context.owner);
  if (record == nullptr || record->method == nullptr || record->method->limiter == nullptr) return nullptr;
  if (record->slot == nullptr)
    record->slot = std::make_shared<ConcurrencySlot>(*record->runner, record->method->limiter);
  return record->slot;
}

ConcurrencySlot::ConcurrencySlot(CallRunner& runner, std::shared_ptr<ConcurrencyLimiter> limiter)
    : runner_(runner), limiter_(std::move(limiter)) {}

ConcurrencySlot::~ConcurrencySlot() {
  if (on_free) on_free();
  if (!is_counted_) return;
  limiter_->release_slot();
  // Work may outlive the runner, but a queued call cannot.
  if (limiter_->waiting() > 0) runner_.admit_waiting(*limiter_);
}

}  // namespace p2p
