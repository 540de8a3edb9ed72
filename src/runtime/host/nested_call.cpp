#include "host/nested_call.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>
#include <p2p/broadcast.hpp>

#include "model/failure_rule.hpp"
#include "model/may_have_run.hpp"
#include "registry/call_runner.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_batch_items = 64;  // in one message

std::string text_in(const Value& params, const char* name) {
  const Value& value = params[name];
  return value.is_string() ? value.as_string() : std::string();
}

Value take_member(Value& params, std::string_view name) {
  if (!params.is_object()) return {};
  for (Member& member : params.make_object())
    if (member.first == name) return std::move(member.second);
  return {};
}

detail::CallOptions options_in(const Value& params) {
  detail::CallOptions options;
  if (const Value& timeout = params["timeout_ms"]; timeout.kind() == Value::Kind::integer)
    options.timeout_ns =
        std::max<std::int64_t>(1, std::min(timeout.as_int(), std::int64_t{1} << 40)) * 1'000'000;
  options.idempotent = params["idempotent"] == Value(true);
  options.as_service = params["as_service"] == Value(true);
  return options;
}

/// The options of a broadcast. If they select nodes themselves, `target` narrows that selection.
Value with_selection(const Value& given, std::string_view service, const std::string& target) {
  Value options = given.is_object() ? given : Value::object();
  if (options.find("select") == nullptr) {
    options.set("select", detail::selection(service, target));
  } else if (!target.empty()) {
    Value within = given["within"].is_null() ? Value::array() : given["within"];
    if (!within.is_array()) within = Array{within};
    within.push_back(target);
    options.set("within", std::move(within));
  }
  return options;
}

}  // namespace

struct NestedCall::CallAwaiter {
  NestedCall& call;
  [[nodiscard]] bool await_ready() const noexcept { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> waiter) {
    return call.runtime_.start_call(call.pending_, &call.outer_.context, waiter);
  }
  void await_resume() { call.runtime_.finish_call(call.pending_); }
};

struct NestedCall::ItemAwaiter {
  NestedCall& call;
  [[nodiscard]] bool await_ready() const noexcept { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> reader) {
    return call.runtime_.next_item(call.pending_, &call.outer_.context, reader);
  }
  [[nodiscard]] bool await_resume() { return call.runtime_.take_item(call.pending_); }
};

class NestedCall::CreditAwaiter {
 public:
  explicit CreditAwaiter(NestedCall& call) : call_(call) {}
  [[nodiscard]] bool await_ready() const noexcept { return call_.can_continue(); }
  void await_suspend(std::coroutine_handle<> self) noexcept { call_.credit_waiter_ = self; }
  void await_resume() const noexcept {}

 private:
  NestedCall& call_;
};

NestedCall::NestedCall(CallRunner& home, detail::Runtime& runtime, CallCap* cap, const Context* parent,
                       bool is_broadcast, Value params, Items items, IsBlocked full, Ended ended)
    : home_(home),
      runtime_(runtime),
      cap_(cap),
      parent_(parent),
      service_(text_in(params, "service")),
      method_(text_in(params, "method")),
      target_(text_in(params, "target")),
      pending_(service_, method_, is_broadcast ? std::string_view() : std::string_view(target_),
               take_member(params, "args"), options_in(params)),
      items_(std::move(items)),
      is_blocked_(std::move(full)),
      ended_(std::move(ended)) {
  done = &NestedCall::on_complete;
  pending_.wants_items = !is_broadcast && params["stream"] == Value(true);
  outlives_ = params["outlive"] == Value(true);
  wants_outcome_ = params["outcome"] == Value(true);
  if (is_broadcast) broadcast_options_ = with_selection(params["options"], service_, target_);
  if (!is_broadcast && params["explain"] == Value(true)) broadcast_options_ = Value{{"explain", true}};
  if (!broadcast_options_.is_null()) pending_.broadcast_options = &broadcast_options_;
  outer_.context.deadline_ns = std::numeric_limits<std::int64_t>::max();
  if (parent != nullptr) {
    const auto& record = *static_cast<const CallRecord*>(parent->owner);
    outer_.caller = cap == nullptr ? record.identity() : cap->identity_for(record.identity());
    outer_.continue_trace(record);
    outer_.method = record.method;  // while a service restarts, its own calls are still accepted
    outer_.context = *parent;
    outer_.context.waiting = nullptr;
    outer_.context.listener = nullptr;
    outer_.context.caller.user = outer_.caller->subject;  // lives as long as this
    outer_.context.caller.node = home.node_id();
    if (!outer_.context.service.empty()) outer_.context.service = outer_.caller->subject;
    if (cap != nullptr) {
      outer_.context.caller.role = std::min(parent->caller.role, outer_.caller->role);
      // Otherwise a service that has called this one would regain its own role when it is called back.
      if (outer_.context.service != cap->own_identity()->subject) outer_.context.service = {};
    }
  }
  outer_.runner = &home;
  outer_.context.owner = &outer_;
}

NestedCall::~NestedCall() {
  if (pending_.record != nullptr) runtime_.drop_call(pending_);
}

void NestedCall::make_late(LateCall late) {
  if (!pending_.options.as_service && service_ != "_node") ended_method_ = std::move(late.method);
  outer_.caller = std::move(late.caller);
  outer_.context.caller = {outer_.caller->subject, outer_.caller->role, home_.node_id()};
  outer_.context.trace[0] = late.trace.trace[0];
  outer_.context.trace[1] = late.trace.trace[1];
  outer_.span = late.trace.span;
  outer_.trace_flags = late.trace.flags;
}

Result<void> NestedCall::check_cap() const {
  if (cap_ == nullptr) return {};
  return cap_->admit({service_, method_}, outer_.caller != nullptr ? outer_.caller : cap_->own_identity(),
                     {outer_.context.trace[0], outer_.context.trace[1]});
}

/// Whoever refuses a late call, such as another node, does not know that it is one.
void NestedCall::explain_refusal() {
  if (ended_method_.empty() || !pending_.error || pending_.error->code() != Errc::forbidden) return;
  pending_.error =
      Error(Errc::forbidden,
            fmt::format(
                "{}; {} has ended, so its work has at most the rights of both its caller and the service; {}",
                pending_.error->message(), ended_method_, late_call_advice),
            pending_.error->detail());
}

void NestedCall::start() {
  if (auto admitted = check_cap(); !admitted)
    return std::exchange(ended_, {})(fail(with_may_have_run(std::move(admitted.error()), false)));
  task_ = pending_.wants_items ? run_stream() : run_call();
  task_.handle().promise().context = &outer_.context;
  task_.handle().promise().completion = this;
  home_.run_step(&outer_.context, service_, {nullptr, nullptr}, task_.handle());
}

Task<> NestedCall::run_call() { co_await CallAwaiter{*this}; }

Task<> NestedCall::run_stream() {
  Value batch = Value::array();
  while (co_await ItemAwaiter{*this}) {
    batch.push_back(std::move(pending_.result));
    --credit_;
    if (credit_ > 0 && batch.size() < max_batch_items && CallRunner::has_item(pending_)) continue;
    too_large_ = !items_(std::exchange(batch, Value::array()));
    if (too_large_) co_return;
    co_await CreditAwaiter{*this};
  }
  too_large_ = !items_(batch);
}

void NestedCall::grant(std::size_t items) {
  credit_ = std::min(credit_ + items, max_credit);
  if (credit_waiter_ && can_continue())
    home_.run_step(&outer_.context, service_, {nullptr, nullptr}, std::exchange(credit_waiter_, {}));
}

std::optional<Stop> NestedCall::reason_to_stop(std::int64_t now_ns) const {
  if (parent_ != nullptr) return std::nullopt;
  if (outer_.context.deadline_ns <= now_ns) return Stop::timeout;
  if (outer_.caller != nullptr && home_.revocations().is_revoked(*outer_.caller)) return Stop::cancelled;
  return std::nullopt;
}

void NestedCall::stop(Stop why) {
  home_.stop(outer_.context, why);
  if (credit_waiter_)
    home_.run_step(&outer_.context, service_, {nullptr, nullptr}, std::exchange(credit_waiter_, {}));
}

void NestedCall::on_complete(detail::Completion* completion) noexcept {
  auto& self = *static_cast<NestedCall*>(completion);
  self.task_.reset();
  if (self.pending_.record != nullptr)
    self.runtime_.drop_call(self.pending_);  // a stream not read to its end
  Ended ended = std::move(self.ended_);
  if (self.too_large_)
    return ended(fail(Errc::too_large,
                      "an item of the stream is over 16 MiB, the limit for a service's process; make the "
                      "method send smaller items"));
  self.explain_refusal();
  const bool failed = self.pending_.error.has_value();
  Result<Value> result =
      failed ? Result<Value>(fail(*std::move(self.pending_.error)))
             : Result<Value>(self.pending_.wants_items ? Value() : std::move(self.pending_.result));
  if (!failed && self.wants_outcome_) {
    Value both{{"outcome", self.pending_.reported_failure ? failed_outcome : "ok"}};
    both.set("result", *std::move(result));  // braces would copy it
    result = std::move(both);
  }
  ended(std::move(result));
}

}  // namespace p2p
