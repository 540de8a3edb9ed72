#include "registry/home_loop_call.hpp"

#include <algorithm>
#include <iterator>
#include <limits>

#include "registry/call_runner.hpp"

namespace p2p {
namespace {

/// Awaits a call on the home loop's runner, as a service's method would.
struct CallAwaiter {
  CallRunner& runner;
  detail::PendingCall& call;
  CallRecord& outer;

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> waiter) {
    return runner.start(call, &outer.context, waiter, outer.caller);
  }
  void await_resume() { CallRunner::finish(call); }
};

/// Awaits the next item of a stream in the same way.
struct ItemAwaiter {
  CallRunner& runner;
  detail::PendingCall& call;
  CallRecord& outer;

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> reader) {
    return runner.next_item(call, &outer.context, reader, outer.caller);
  }
  [[nodiscard]] bool await_resume() { return CallRunner::take_item(call); }
};

}  // namespace

class HomeLoopCall::NextBatchAwaiter {
 public:
  explicit NextBatchAwaiter(HomeLoopCall& call) : call_(call) {}
  [[nodiscard]] bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> self) noexcept { call_.paused_task_ = self; }
  void await_resume() const noexcept {}

 private:
  HomeLoopCall& call_;
};

HomeLoopCall::HomeLoopCall(CallRunner& caller, CallRunner& home, CallRecord& record, CallData request,
                           CallStats::MethodId method_stats, std::int64_t deadline_ns)
    : caller_(caller),
      home_(home),
      service_(std::move(request.service)),
      method_(std::move(request.method)),
      method_stats_(method_stats),
      deadline_ns_(deadline_ns),
      record_(&record),
      pending_(service_, method_, "local", std::move(request.arguments), request.options) {
  done = &HomeLoopCall::on_task_ended;
  pending_.wants_items = request.wants_items;
  pending_.options.as_service = false;  // the caller's record has settled that already
  outer_.runner = &home;
  outer_.caller = record.identity();
  outer_.continue_trace(record);
  // The home loop counts the nesting again and sets a deadline of its own. Its views must not point into
  // memory of the calling loop, which may be gone before the method ends.
  outer_.context = record.context;
  if (outer_.context.depth > 0) --outer_.context.depth;
  outer_.context.deadline_ns = std::numeric_limits<std::int64_t>::max();
  outer_.context.caller.user = outer_.caller->subject;
  outer_.context.caller.node = home.node_id();
  if (!outer_.context.service.empty()) outer_.context.service = outer_.caller->subject;
  outer_.context.owner = &outer_;
}

HomeLoopCall::~HomeLoopCall() = default;

// ---------------------------------------------------------------- calling loop

void HomeLoopCall::send() {
  home_.executor().post([self = shared_from_this()] { self->run(); });
}

void HomeLoopCall::abandon(Stop why) {
  record_ = nullptr;
  abandoned_.store(true, std::memory_order_relaxed);
  home_.executor().post([self = shared_from_this(), why] { self->stop(why); });
}

bool HomeLoopCall::take_item(Value& item, std::optional<Error>& error) {
  if (!items_.empty()) {
    item = std::move(items_.front());
    items_.pop_front();
    return true;
  }
  record_ = nullptr;
  if (error_) error = std::move(error_);
  return false;
}

void HomeLoopCall::request_items() {
  if (std::exchange(items_requested_, true)) return;
  home_.executor().post([self = shared_from_this()] { self->resume_task(); });
}

void HomeLoopCall::on_update(Update update) {
  if (update.ended) caller_.outstanding().on_ended();
  if (record_ == nullptr) return;
  if (!pending_.wants_items)
    return caller_.outstanding().finish(*std::exchange(record_, nullptr),
                                        update.items.empty() ? Value() : std::move(update.items.front()),
                                        std::move(update.error));
  items_requested_ = false;
  std::ranges::move(update.items, std::back_inserter(items_));
  ended_ = update.ended;
  error_ = std::move(update.error);
  caller_.outstanding().wake_reader(*record_);
}

// ---------------------------------------------------------------- home loop

void HomeLoopCall::run() {
  self_while_home_ = shared_from_this();
  const std::int64_t now = home_.executor().clock().coarse_now().time_since_epoch().count();
  if (abandoned_.load(std::memory_order_relaxed) || deadline_ns_ <= now)
    return post_update(
        {.items = {},
         .ended = true,
         .error = Error(Errc::timeout, "the deadline of the call has passed", Value{{"sent", false}})});
  pending_.options.timeout_ns = deadline_ns_ - now;
  task_ = pending_.wants_items ? read_stream() : await_result();
  task_.handle().promise().context = &outer_.context;
  task_.handle().promise().completion = this;
  home_.run_step(&outer_.context, path(), {method_stats_, nullptr}, task_.handle());
}

Task<> HomeLoopCall::await_result() {
  co_await CallAwaiter{home_, pending_, outer_};
  batch_.push_back(std::move(pending_.result));
}

Task<> HomeLoopCall::read_stream() {
  while (co_await ItemAwaiter{home_, pending_, outer_}) {
    bool more = true;
    do {
      batch_.push_back(std::move(pending_.result));
    } while (batch_.size() < max_batch && CallRunner::has_item(pending_) &&
             (more = CallRunner::take_item(pending_)));
    if (!more) co_return;
    post_update({.items = std::exchange(batch_, {}), .ended = false, .error = {}});
    co_await NextBatchAwaiter{*this};
  }
}

void HomeLoopCall::resume_task() {
  if (paused_task_)
    home_.run_step(&outer_.context, path(), {method_stats_, nullptr}, std::exchange(paused_task_, {}));
}

void HomeLoopCall::stop(Stop why) {
  if (!task_) return;
  home_.stop(outer_.context, why);
  resume_task();
}

void HomeLoopCall::on_task_ended(detail::Completion* completion) noexcept {
  auto& self = *static_cast<HomeLoopCall*>(completion);
  self.task_.reset();
  self.post_update({.items = std::move(self.batch_), .ended = true, .error = std::move(self.pending_.error)});
}

/// After the last update the home loop holds no reference to this call.
void HomeLoopCall::post_update(Update update) {
  auto self = update.ended ? std::move(self_while_home_) : shared_from_this();
  Executor& caller_loop = caller_.executor();
  caller_loop.post([self = std::move(self), new_update = std::move(update)]() mutable {
    self->on_update(std::move(new_update));
  });
}

}  // namespace p2p
