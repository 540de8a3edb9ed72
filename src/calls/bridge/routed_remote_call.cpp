#include "bridge/routed_remote_call.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "bridge/deployed_services.hpp"
#include "model/may_have_run.hpp"
#include "model/rights.hpp"
#include "model/service_health.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds retry_delay{20};
// for catalogues that are not received yet
constexpr std::chrono::milliseconds catalogue_poll_interval{50}, max_catalogue_wait{1000};
constexpr std::uint32_t credit_batch = RemoteCaller::initial_credit / 2;

/// Whether the method has certainly not run. The error code does not tell: a method may return any code.
bool has_not_run(const Error& error) { return may_have_run(error) == false; }

/// Whether the error is of the node or the connection, and not of the method.
bool is_node_failure(const Error& error) { return may_have_run(error).has_value(); }

/// Whether the call was refused because the copy has been stopped or removed, or is about to be.
bool has_copy_gone(const Error& error) {
  return has_not_run(error) && (error.code() == Errc::service_not_found || error.code() == Errc::draining ||
                                is_no_copy_error(error));
}

bool has_interchangeable_copy(CallRunner& runner, const MethodPath& path) {
  const ServiceEntry* const service = runner.snapshot().find(path.service);
  if (service == nullptr || service->offered_generation() == nullptr) return false;
  const MethodEntry* const method = service->offered_generation()->find(path.method);
  return method != nullptr && method->is_interchangeable() && !service->holds(*method);
}

}  // namespace

RoutedRemoteCall::RoutedRemoteCall(CallRouter& router, CallRunner& caller, CallRecord& record,
                                   RemoteCallRequest request)
    : RoutedCall(router.parts_.home, caller, record),
      router_(router),
      path_(request.call.path.text()),
      target_text_(request.call.target),
      request_(std::move(request)),
      target_(Target::parse(target_text_).value_or(Target())) {  // validated by is_remote before
  Value params = std::exchange(request_.call.params, {});
  if (!params.is_null()) json::write(params, params_);
  const std::string_view path = path_;
  request_.call.path = {path.substr(0, path.find('/')), path.substr(path.find('/') + 1)};
  request_.call.target = target_text_;
  called_by_service_ = record.pending != nullptr;
  is_own_call_ = called_by_service_ && CallRunner::is_own_call(record, request_.call.path.service);
  if (runs_here(target_, router.parts_.self) && has_interchangeable_copy(caller, request_.call.path))
    own_copy_ = std::make_shared<OwnCopyCaller>(home_, router.parts_.rpc, std::move(params),
                                                called_by_service_ ? std::string() : record.receiver->peer(),
                                                called_by_service_);
}

RoutedRemoteCall::~RoutedRemoteCall() = default;

// ---------------------------------------------------------------- caller's loop

bool RoutedRemoteCall::take_item(Value& item, std::optional<Error>& error) {
  if (!items_.take(item, error)) {
    record_ = nullptr;
    return false;
  }
  ++ungranted_;
  // If the reader has taken all items, send the credit at once: with large items, the other node may be
  // waiting for it.
  if ((ungranted_ >= credit_batch || items_.empty()) && !items_.has_ended())
    run_on_home_loop([this, count = std::exchange(ungranted_, 0)] { grant_items(count); });
  return true;
}

/// A caller that reads item by item gets the end after the last item.
void RoutedRemoteCall::on_result(Result<Value> result) {
  const bool reads = request_.call.options.wants_items && (record_->pending != nullptr || !items_.empty());
  if (!reads) return complete(std::move(result));
  std::optional<Error> error;
  if (!result)
    error = std::move(result.error());
  else if (!result->is_null())
    error.emplace(Errc::invalid_request, path_ + " does not return a stream; call it without .stream(...)");
  items_.end(std::move(error));
  items_.wake_reader(caller_, *record_);
}

void RoutedRemoteCall::on_item(Value item) {
  if (record_ == nullptr) return;
  items_.add(std::move(item));
  items_.wake_reader(caller_, *record_);
}

// ---------------------------------------------------------------- home loop

std::string_view RoutedRemoteCall::caller_id() const noexcept {
  const Caller& caller = *request_.call.caller;
  return caller.jti.empty() ? caller.subject : caller.jti;
}

/// Scopes and rules may allow the call on some nodes only. The chosen node checks them again.
ChoiceLimits RoutedRemoteCall::choice_limits(std::string_view failed_node) const {
  ChoiceLimits limits{
      .caller = caller_id(), .failed_node = failed_node, .includes_self = own_copy_ != nullptr};
  const CallerPtr& caller = request_.call.caller;
  if (target_.kind == Target::Kind::node || (caller->user_id == 0 && caller->scopes.empty())) return limits;
  const Rights& rights = router_.parts_.rpc.revocations().rights();
  if (caller->scopes.empty() && rights.rules_of(*caller).empty()) return limits;
  const CatalogueViewPtr view = router_.parts_.catalogue();
  const OfferedMethod* const method = view->describe(path_);
  const Role role = method == nullptr ? Role::viewer : method->policy.role;
  const bool needs_rule = !covers(caller->role, role);
  if (!needs_rule && caller->may_call(request_.call.path, {})) return limits;
  limits.is_allowed = [this, &rights, role, needs_rule,
                       params = needs_rule ? json::parse(params_).value_or(Value())
                                           : Value()](const std::string& node) {
    const CallRequest& call = request_.call;
    if (called_by_service_ && node == router_.parts_.self.node_id) return true;
    return call.caller->may_call(call.path, node) &&
           (!needs_rule || rights.admit_call(call.caller, call.path, params, role, {node}));
  };
  return limits;
}

void RoutedRemoteCall::begin() {
  const Instant now = home_.clock().now();
  if (failed_node_.empty() && waiting_since_ == Instant{} && !held_.has_waited())
    router_.budget_.count_call(now);
  Result<std::string> chosen =
      router_.parts_.placement.choose(target_, request_.call.path, choice_limits(failed_node_));
  if (!chosen && hold(chosen.error(), chosen.error().code() != Errc::draining)) return;
  if (!chosen) return retry_when_catalogue_arrives(std::move(chosen.error()));
  node_ = *std::move(chosen);
  send_to_node(now);
}

void RoutedRemoteCall::send_to_node(Instant now) {
  held_.leave(router_.held_, params_.size());
  started_at_ = now;
  router_.parts_.placement.call_started(node_);
  stats_id_ = router_.stats_of(path_, request_.call.path);
  if (!is_here()) (void)router_.parts_.stats.begin(stats_id_);
  span_ = called_by_service_ && !is_here() ? router_.span_ids_.next_span() : request_.call.options.span;
  traced_ = called_by_service_ && router_.parts_.traces.should_keep(request_.call.options.trace[1], now);
  RemoteCall call;
  call.path = path_;
  call.params = params_;
  call.caller = request_.call.caller;
  call.deadline_ns = request_.deadline_ns;
  call.options = request_.call.options;
  call.options.span = span_;
  call.options.is_retry |= !failed_node_.empty();
  call.options.wants_progress = same_loop_ && record_ != nullptr && record_->context.listener != nullptr;
  remote_call_id_ = carrier().send(node_, call, *this);
}

/// If no known node offers the method, one may do so soon: its catalogue is still being fetched, or it restarts.
void RoutedRemoteCall::retry_when_catalogue_arrives(Error why) {
  const Instant now = home_.clock().now();
  if (waiting_since_ == Instant{}) waiting_since_ = now;
  const CatalogueViewPtr view = router_.parts_.catalogue();
  const Errc found = why.code();
  why = or_awaited(std::move(why), view->awaited, path_, now);
  const bool may_come =
      why.code() != found || (means_method_missing(found) && !view->nodes_without_catalogue().empty());
  const bool retry = may_come && failed_node_.empty() && now - waiting_since_ < max_catalogue_wait;
  retry_timer_ = home_.post_at(retry ? now + catalogue_poll_interval : now,
                               [this, retry, why = std::move(why)]() mutable {
                                 retry_timer_ = 0;
                                 if (retry) return begin();
                                 finish_without_node(std::move(why));
                               });
}

/// For a call that would have stayed here, had it not waited for other nodes. `elsewhere` says only that none of them
/// offers the method; here its service may be stopped, or may have started meanwhile.
Error RoutedRemoteCall::error_of_this_node(Error elsewhere) {
  const MethodPath& path = request_.call.path;
  RPCMethods& rpc = router_.parts_.rpc;
  if (rpc.find_public(path) != nullptr)
    return {Errc::unavailable, path_ + " has only just started; try again",
            Value{{"retry_after", 1}, {"sent", false}}};
  Error here = router_.for_missing_copy(rpc.check(path, Value::object()).error(), path);
  const bool only_others_have_the_service = router_.correct_missing_name(here, path).code() != here.code();
  return only_others_have_the_service ? std::move(elsewhere) : std::move(here);
}

/// Errors have an order: an unknown method or wrong parameters are reported before an unknown node.
void RoutedRemoteCall::finish_without_node(Error why) {
  const MethodPath& path = request_.call.path;
  const bool offered = router_.parts_.rpc.find_public(path) != nullptr;
  const bool offered_elsewhere = router_.parts_.catalogue()->is_offered_by_others(path_);
  if (why.code() == Errc::method_not_found && !offered_elsewhere && runs_here(target_, router_.parts_.self))
    return finish_failed(error_of_this_node(std::move(why)));
  if (why.code() == Errc::node_not_found && (offered || !offered_elsewhere)) {
    Value params = params_.empty() ? Value::object() : json::parse(params_).value_or(Value::object());
    if (auto checked = router_.parts_.rpc.check(path, std::move(params)); !checked)
      why = router_.for_missing_copy(std::move(checked.error()), path);
  } else if (why.code() == Errc::method_not_found && router_.is_deployed(path.service)) {
    // The catalogue still lists a node for a moment after it has gone.
    const bool has_just_gone = offered_elsewhere && target_.kind == Target::Kind::any;
    if (has_just_gone || !router_.parts_.catalogue()->services().contains(path.service))
      why = no_copy_error(path.service, why);
  }
  finish_failed(std::move(why));
}

/// If the first attempt may have run, the error of the second must not say `sent: false`: the caller would
/// think that the method has certainly not run.
void RoutedRemoteCall::finish_failed(Error why) {
  held_.leave(router_.held_, params_.size());
  if (first_may_have_run_) why = with_may_have_run(std::move(why), true);
  finish(fail(std::move(why)));
}

void RoutedRemoteCall::stop(Stop why) {
  held_.leave(router_.held_, params_.size());
  if (retry_timer_ != 0) home_.cancel(std::exchange(retry_timer_, 0));
  if (remote_call_id_ != 0) {
    carrier().cancel(std::exchange(remote_call_id_, 0), why);
    if (why == Stop::timeout) {
      const Error late = with_may_have_run(Error(Errc::timeout, ""), true);
      report_outcome(&late);
    } else {
      router_.parts_.placement.call_ended(node_, request_.call.path, {});
    }
    record_stats(why == Stop::timeout ? Errc::timeout : Errc::cancelled);
  }
  finish(fail(Errc::cancelled, "the caller disconnected"));
}

std::chrono::nanoseconds RoutedRemoteCall::elapsed() const {
  return std::max<std::chrono::nanoseconds>(std::chrono::nanoseconds(1), home_.clock().now() - started_at_);
}

/// Whether the method got clearly less time than it may take.
bool RoutedRemoteCall::was_deadline_shortened() const {
  const std::int64_t given = request_.deadline_ns - started_at_.time_since_epoch().count();
  return given < router_.timeout_ns(request_.call.path) / 10 * 9;
}

/// Failures of the own copy open no breaker: it would refuse calls that need no other node.
void RoutedRemoteCall::report_outcome(const Error* error) {
  // Callers can invent methods of a service that has no copy, and each would be remembered.
  const bool is_unknown = error != nullptr && is_no_copy_error(*error) && target_.kind == Target::Kind::node;
  const bool is_of_node = error != nullptr && !is_here() && !is_unknown && is_node_failure(*error) &&
                          (error->code() != Errc::timeout || !was_deadline_shortened());
  const bool had_choice =
      error == nullptr ||
      (target_.kind != Target::Kind::node && !is_no_copy_error(*error) &&
       router_.parts_.placement.choose(target_, request_.call.path, choice_limits(node_)));
  router_.parts_.placement.call_ended(
      node_, request_.call.path, {elapsed(), error, is_of_node, reported_failure_, caller_id(), had_choice});
}

void RoutedRemoteCall::record_stats(std::optional<Errc> failure) {
  if (is_here()) return;  // counted as a local call
  CallStats& stats = router_.parts_.stats;
  stats.add_duration(stats_id_, elapsed().count());
  if (failure)
    stats.end_failed(stats_id_, *failure);
  else
    stats.end_ok(stats_id_);
  if (!called_by_service_) return;
  if (traced_ || failure) return record_trace(failure);
  router_.parts_.traces.leave_out();
}

/// Records this node's view of the call; the other node records its own.
void RoutedRemoteCall::record_trace(std::optional<Errc> failure) {
  TracedCall traced;
  traced.trace[0] = request_.call.options.trace[0];
  traced.trace[1] = request_.call.options.trace[1];
  traced.span = span_;
  traced.parent = request_.call.options.span;
  traced.path = path_;
  traced.caller = std::shared_ptr<const std::string>(request_.call.caller, &request_.call.caller->subject);
  traced.to_node = node_;
  const auto duration = home_.clock().now() - started_at_;
  traced.duration_ns = std::chrono::nanoseconds(duration).count();
  traced.started = home_.clock().wall() - std::chrono::duration_cast<WallTime::duration>(duration);
  if (failure) traced.error = static_cast<int>(*failure);
  router_.parts_.traces.add(std::move(traced));
}

void RoutedRemoteCall::grant_items(std::uint32_t items) {
  if (remote_call_id_ != 0) carrier().grant_items(remote_call_id_, items);
}

/// Whether a retry is safe: the method has not run, or running it twice does no harm.
bool RoutedRemoteCall::may_run_twice(const Error& error) const {
  if (has_not_run(error)) return true;
  const Errc code = error.code();
  if (code != Errc::node_unreachable && code != Errc::unavailable && code != Errc::draining) return false;
  const CatalogueViewPtr view = router_.parts_.catalogue();
  const OfferedMethod* method = view->describe(path_);
  return is_node_failure(error) &&
         (request_.call.options.idempotent || (method != nullptr && method->policy.idempotent));
}

bool RoutedRemoteCall::may_succeed_on_other_copy(const Error& error) const {
  if (!counts_against_copy(error.code())) return false;
  const CatalogueViewPtr view = router_.parts_.catalogue();
  const OfferedMethod* method = view->describe(path_);
  return method != nullptr && method->is_interchangeable &&
         (request_.call.options.idempotent || method->policy.idempotent);
}

bool RoutedRemoteCall::retry_on_other_node(const Error& error) {
  const bool free_choice = target_.kind != Target::Kind::node;
  const bool adds_load = !has_copy_gone(error);
  const bool is_retry = !failed_node_.empty() || (adds_load && request_.call.options.is_retry);
  if (!free_choice || is_retry || items_came_) return false;
  const bool is_error_of_method = !may_run_twice(error);
  if (is_error_of_method && !may_succeed_on_other_copy(error)) return false;
  const Instant now = home_.clock().now();
  if ((now + retry_delay).time_since_epoch().count() >= request_.deadline_ns) return false;
  ChoiceLimits limits = choice_limits(node_);
  limits.needs_working_copy = is_error_of_method;  // the error of a broken copy would hide this one
  if (!router_.parts_.placement.choose(target_, request_.call.path, limits))
    return false;  // there is no other node
  if (adds_load && !router_.budget_.try_take(now)) return false;
  failed_node_ = node_;
  first_may_have_run_ = !has_not_run(error);
  retry_timer_ = home_.post_at(now + retry_delay, [this] {
    retry_timer_ = 0;
    begin();
  });
  return true;
}

void RoutedRemoteCall::remote_ended(Result<Value> result, std::int64_t age_ns) {
  remote_call_id_ = 0;
  age_ns_ = age_ns;
  reported_failure_ = result && router_.parts_.catalogue()->reports_failure(node_, path_, *result);
  report_outcome(result ? nullptr : &result.error());
  if (reported_failure_)
    record_stats(Errc::method_failed);
  else
    record_stats(result ? std::nullopt : std::optional(result.error().code()));
  if (result) return finish(std::move(result));
  Error& error = result.error();
  if (retry_on_other_node(error) || (has_not_run(error) && hold(error, true))) return;
  const std::string_view service = request_.call.path.service;
  if (error.code() == Errc::service_not_found && has_not_run(error) && target_.kind != Target::Kind::node &&
      router_.is_deployed(service))
    error = no_copy_error(service, error);
  finish_failed(std::move(error.with("node_id", node_)));
}

void RoutedRemoteCall::remote_item(Value item) {
  items_came_ = true;
  run_on_caller_loop([this, item = std::move(item)]() mutable { on_item(std::move(item)); });
}

/// Progress is requested only for callers on the home loop, but the other node may send it anyway.
void RoutedRemoteCall::remote_progress(double value, std::string_view text) {
  if (same_loop_ && record_ != nullptr && record_->context.listener != nullptr)
    record_->context.listener->progressed(value, text);
}

}  // namespace p2p
