#include "events/handler_calls.hpp"

#include <limits>

namespace p2p {

struct HandlerCalls::Running final : detail::Completion {
  Running(EventHandler to, Done then) : handler(std::move(to)), on_end(std::move(then)) {
    done = [](detail::Completion*) noexcept {};
  }

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> waiter) {
    const auto next = handler.target.empty() || handler.target == "local"
                          ? outer.runner->start(pending, &outer.context, waiter, outer.caller)
                          : outer.runner->start_remote(pending, &outer.context, waiter, outer.caller);
    if (auto* const record = static_cast<CallRecord*>(pending.record)) {
      remote = record->outstanding;
      record->parent = nullptr;  // or a call that waits for a reload would leave its deadline to `outer`
    }
    return next;
  }
  void await_resume() { CallRunner::finish(pending); }

  [[nodiscard]] std::string_view node() const {
    if (remote != nullptr && !remote->node_id().empty()) return remote->node_id();
    const bool is_unsent = remote != nullptr && pending.error && pending.error->detail()["node_id"].is_null();
    return is_unsent || !(handler.target.empty() || handler.target == "local") ? handler.target
                                                                               : outer.runner->node_id();
  }

  void report() {
    if (!on_end) return;
    const std::string_view ran_on = node();
    if (pending.reported_failure)
      pending.error.emplace(Errc::method_failed, handler.method + " reported a failure");
    std::exchange(on_end, {})(handler, ran_on, pending.error);
  }

  const EventHandler handler;
  Done on_end;
  CallRecord outer;  // passes on the sender's trace and depth
  detail::PendingCall pending{handler.service, handler.method, handler.target, {}, {}};
  std::shared_ptr<OutstandingCall> remote;
  Task<> task;
};

HandlerCalls::HandlerCalls(CallRunner& home) : home_(home) {}
HandlerCalls::~HandlerCalls() = default;

void HandlerCalls::start(EventHandler handler, std::string_view name, Value data, CallerPtr sender,
                         const CallOptions& options, Done done) {
  Running& call = running_.emplace_front(std::move(handler), std::move(done));
  call.pending.arguments.set("name", name).set("data", std::move(data));
  call.pending.options.timeout_ns = options.timeout_ns;
  CallRecord& outer = call.outer;
  outer.runner = &home_;
  outer.caller = std::move(sender);
  outer.span = options.span;
  outer.trace_flags = options.trace_flags;
  outer.trace_state = options.trace_state;
  outer.is_retry = options.is_retry;
  std::ranges::copy(options.trace, outer.context.trace);
  outer.context.depth = options.depth;
  outer.context.deadline_ns = std::numeric_limits<std::int64_t>::max();
  outer.context.service = call.handler.service;  // is named if the handler blocks the loop
  outer.context.owner = &outer;
  call.task = run(running_.begin());
  call.task.handle().promise().context = &outer.context;
  call.task.handle().promise().completion = &call;
  home_.run_step(&outer.context, call.task.handle());
}

/// A response from another node resumes the sender at once. If that were posted, all events in flight would travel together,
/// and the two nodes would work in turns.
Task<> HandlerCalls::run(std::list<Running>::iterator call) {
  co_await *call;
  if (call->remote != nullptr && !call->pending.error) call->report();
  if (ended_.empty())
    home_.executor().post([this] {
      for (Running& each : std::exchange(ended_, {})) each.report();
    });
  ended_.splice(ended_.end(), running_, call);
}

void HandlerCalls::cancel_all() {
  for (Running& call : running_)
    if (call.pending.record != nullptr) CallRunner::drop(call.pending);
}

}  // namespace p2p
