#include "host/host_call.hpp"

#include <limits>

#include "host/service_host.hpp"
#include "registry/call_record.hpp"

namespace p2p {

HostCall::~HostCall() {
  if (id_ != 0 && !is_done())
    host_.abandon_call(id_, context_.stop == static_cast<std::uint8_t>(Stop::timeout));
}

void HostCall::send_request(std::string_view method, Value params) {
  Result<std::int64_t> id = host_.send_request(*this, method, std::move(params));
  if (id)
    id_ = *id;
  else
    result_.emplace(fail(std::move(id.error())));
}

void HostCall::respond_to_hello(Value response) { id_ = host_.respond_to_hello(*this, std::move(response)); }

void HostCall::wait_for_exit() { id_ = host_.wait_for_exit(*this); }

/// ServiceHost knows whether the process got the call, so the runner of the call must keep what the error says.
Value HostCall::take_result() {
  auto* const record = static_cast<CallRecord*>(context_.owner);
  if (!*result_ && record != nullptr && record->method != nullptr) record->is_node_error = true;
  if (!*result_) throw std::move(result_->error());
  return std::move(**result_);
}

Value HostCall::take_item() {
  Value item = std::move(items_.front().first);
  unread_bytes_ -= items_.front().second;
  items_.pop_front();
  ++taken_without_grant_;
  // Grant more at once when the queue is empty: with large items, the process may have nothing else to send.
  if ((taken_without_grant_ < first_items / 2 && !items_.empty()) || is_done()) return item;
  host_.grant(id_, taken_without_grant_);
  credit_ += std::exchange(taken_without_grant_, 0);
  return item;
}

bool HostCall::wait(detail::Waiting& waiting) {
  waiting_ = &waiting;
  runtime_.wait(waiting, std::numeric_limits<std::int64_t>::max());
  return true;
}

void HostCall::stop_waiting(detail::Waiting& waiting) noexcept {
  waiting_ = nullptr;
  if (waiting.timer != 0) runtime_.forget(waiting);
}

/// Callers must return after this: the coroutine may end, which destroys this object.
void HostCall::wake() {
  if (detail::Waiting* waiting = std::exchange(waiting_, nullptr)) runtime_.wake(*waiting);
}

void HostCall::on_response(Result<Value> result) {
  result_.emplace(std::move(result));
  wake();
}

bool HostCall::on_items(Value items, std::size_t size) {
  if (!items.is_array() || items.size() > credit_ || unread_bytes_ + size > max_unread_bytes) return false;
  if (items.size() == 0) return true;
  credit_ -= items.size();
  const std::size_t each = size / items.size();
  for (Value& item : items.make_array()) items_.emplace_back(std::move(item), each);
  unread_bytes_ = 0;
  for (const auto& [item, bytes] : items_) unread_bytes_ += bytes;
  wake();
  return true;
}

void HostCall::on_progress(double value, std::string_view text) {
  if (context_.listener != nullptr && context_.stop == 0) context_.listener->progressed(value, text);
}

}  // namespace p2p
