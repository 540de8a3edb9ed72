#include "library_host/incoming_call.hpp"

#include <algorithm>
#include <cmath>

#include "host/nested_call.hpp"

namespace p2p {

IncomingCall::IncomingCall(std::int64_t id, HostChannel& channel, CallRunner& runner, Done done)
    : id_(id), channel_(channel), runner_(runner), done_(std::move(done)) {
  listener = this;
}

void IncomingCall::start(const MethodEntry& method, CallRequest request) {
  wants_items = method.stream;
  trace_ = {request.options.trace, request.options.span};
  caller_ = request.caller;
  CallRecord* record =
      runner_.start_uncached(method, std::move(request), *this);  // without a cache: the node has its own
  if (has_ended_) return;
  record_ = record;
  slot_ = ConcurrencySlot::of(record->context);
}

void IncomingCall::cancel(Errc why) {
  if (record_ != nullptr) runner_.cancel(*std::exchange(record_, nullptr), why);
}

void IncomingCall::grant(std::size_t items) {
  const bool waited = credit_ == 0;
  credit_ = std::min(credit_ + items, NestedCall::max_credit);
  if (waited) items_ready();
}

/// Sends the last progress and items before the response.
void IncomingCall::call_ended(Result<Value> result) {
  has_ended_ = true;
  record_ = nullptr;
  if (std::exchange(progress_pending_, false)) channel_.send_notification("$/progress", progress_);
  send_items();
  if (too_large_)
    result = fail(Errc::too_large,
                  "an item of the stream is over 16 MiB, the limit for a service's process; make the method "
                  "send smaller items");
  report_remaining_work();
  channel_.send_response(id_, wants_items && result ? Result<Value>(Value()) : result);
  std::exchange(done_, {})(id_);
}

/// A cancelled method may not have ended yet, and its job of `run_blocking` cannot be stopped.
void IncomingCall::report_remaining_work() {
  const std::shared_ptr<ConcurrencySlot> slot = slot_.lock();
  if (slot == nullptr) return;
  channel_.send_notification("$/continues", Value{{"id", id_}});
  slot->on_free = [&channel = channel_, id = id_] {
    channel.send_notification("$/ended", Value{{"id", id}});
  };
}

/// Takes all available items. At the end of the stream, take_item calls call_ended.
void IncomingCall::items_ready() {
  Value item;
  while (credit_ > 0 && record_ != nullptr && runner_.take_item(*record_, item)) {
    items_.push_back(std::move(item));
    --credit_;
  }
  send_items();
  if (too_large_) cancel(Errc::cancelled);
}

void IncomingCall::send_items() {
  if (items_.empty() || too_large_) return;
  too_large_ = !channel_.send_items(id_, std::exchange(items_, {}));
}

/// Sent in the next iteration of the loop, so that of several updates only the last is sent.
void IncomingCall::progressed(double value, std::string_view text) {
  if (!std::isfinite(value)) return;  // JSON has no infinity and no NaN
  progress_ = Value{{"id", id_}, {"value", value}, {"text", text}};
  if (std::exchange(progress_pending_, true)) return;
  runner_.executor().post([this, alive = std::weak_ptr(alive_)] {
    if (alive.expired() || !std::exchange(progress_pending_, false)) return;
    channel_.send_notification("$/progress", progress_);
  });
}

}  // namespace p2p
