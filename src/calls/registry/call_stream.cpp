#include "registry/call_stream.hpp"

#include "registry/call_runner.hpp"

namespace p2p {
namespace {

/// A lower bound of the size as JSON, including the comma behind the value.
std::size_t min_json_size(const Value& value) {
  std::size_t size = 2;
  switch (value.kind()) {
    case Value::Kind::null:
    case Value::Kind::boolean:
    case Value::Kind::integer:
    case Value::Kind::real: break;
    case Value::Kind::string: size += 1 + value.as_string().size(); break;
    case Value::Kind::array:
      for (const Value& item : value.as_array()) size += min_json_size(item);
      break;
    case Value::Kind::object:
      for (const Member& member : value.as_object())
        size += 3 + member.first.size() + min_json_size(member.second);
      break;
  }
  return size;
}

}  // namespace

CallStream::CallStream(CallRunner& runner, CallRecord& record, bool collects)
    : runner_(runner),
      record_(record),
      collects_(collects),
      turn_end_(runner.executor().clock().coarse_now() + max_turn) {
  if (collects_) items_ = Value::array();
}

CallStream::~CallStream() {
  if (method_timer_ != 0) runner_.executor().cancel(method_timer_);
  if (reader_timer_ != 0) runner_.executor().cancel(reader_timer_);
}

detail::StreamPromiseBase& CallStream::promise() const noexcept {
  return static_cast<detail::StreamPromiseBase&>(*record_.frame.promise);
}

bool CallStream::has_item() const noexcept { return promise().size > 0; }

// ---------------------------------------------------------------- the method's side

bool CallStream::yielded(detail::Waiting& yield) {
  if (collects_)
    collect();
  else
    wake_reader_soon();
  if (promise().size >= max_buffered_items) return wait(yield);
  if (runner_.executor().clock().coarse_now() < turn_end_ || failure_) return false;
  (void)wait(yield);
  resume_method_soon();
  return true;
}

bool CallStream::wait(detail::Waiting& yield) {
  yield_ = &yield;
  yield.timer = 1;  // any value: marks it as waiting
  yield.owner = this;
  yield.interrupt = [](detail::Waiting& stopped) {
    static_cast<CallStream*>(stopped.owner)->resume_method_soon();
  };
  yield.context->waiting = &yield;
  return true;
}

void CallStream::resume_method_soon() {
  if (method_timer_ != 0) return;
  Executor& executor = runner_.executor();
  method_timer_ = executor.post_at(executor.clock().now(), [this] {
    method_timer_ = 0;
    resume_method();
  });
}

void CallStream::resume_method() {
  detail::Waiting& yield = *yield_;
  turn_end_ = runner_.executor().clock().coarse_now() + max_turn;
  forget(yield);
  runner_.run_step(yield.context, yield.waiter);
}

void CallStream::forget(detail::Waiting& yield) noexcept {
  if (method_timer_ != 0) runner_.executor().cancel(std::exchange(method_timer_, 0));
  yield_ = nullptr;
  yield.timer = 0;
  yield.context->waiting = nullptr;
}

bool CallStream::on_method_ended() {
  ended_ = true;
  if (collects_) return false;
  wake_reader_soon();
  return true;
}

// ---------------------------------------------------------------- the reader's side

void CallStream::on_item_taken() {
  if (yield_ != nullptr && promise().size <= resume_at) resume_method_soon();
}

/// Posted, not called directly: more items may come meanwhile, and the reader runs foreign code.
void CallStream::wake_reader_soon() {
  if (!reader_waits_ || reader_timer_ != 0) return;
  Executor& executor = runner_.executor();
  reader_timer_ = executor.post_at(executor.clock().now(), [this] {
    reader_timer_ = 0;
    wake_reader();
  });
}

void CallStream::wake_reader() {
  reader_waits_ = false;
  if (record_.receiver != nullptr) return record_.receiver->items_ready();
  detail::PendingCall& call = *record_.pending;
  runner_.resume(call.context, std::exchange(call.waiter, {}));
}

void CallStream::abandon() {
  reader_waits_ = false;
  collects_ = false;
  if (reader_timer_ != 0) runner_.executor().cancel(std::exchange(reader_timer_, 0));
}

// ---------------------------------------------------------------- without an item reader

void CallStream::collect() {
  while (promise().size > 0 && !failure_) {
    Value item;
    record_.method->code.take(promise(), item, failure_);
    size_ += min_json_size(item);
    if (size_ > max_collected_bytes)
      failure_.emplace(Errc::too_large,
                       "the items of this stream exceed 16 MiB in total; read them one at a time "
                       "(Accept: application/x-ndjson)");
    if (!failure_) items_.push_back(std::move(item));
  }
  if (failure_) runner_.stop(record_.context, Stop::cancelled);
}

void CallStream::finish(Value& result, std::optional<Error>& failure) {
  record_.method->code.finish(promise(), nullptr, failure);
  if (failure_) failure = std::move(failure_);
  if (collects_ && !failure) result = std::move(items_);
}

}  // namespace p2p
