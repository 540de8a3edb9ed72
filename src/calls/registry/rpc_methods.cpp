#include "registry/rpc_methods.hpp"

#include <algorithm>
#include <new>

#include "base/memory/memory_budget.hpp"
#include "model/maintenance.hpp"
#include "model/may_have_run.hpp"
#include "model/record_methods.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

/// Why there is no such public method here.
Error not_found_error(const RegistrySnapshot& snapshot, const ServiceEntry* entry, const MethodPath& path) {
  if (entry == nullptr) return no_such_service(snapshot, path.service);
  if (entry->generation == nullptr) return not_running(*entry);
  return no_such_method(*entry->generation, path.method, true);
}

/// The node that failed: named in the error, or else by the target.
std::string failed_node(const Error& error, const std::string& target_node) {
  const Value& node = error.detail()["node_id"];
  if (node.is_string()) return node.as_string();
  return target_node.empty() ? std::string(unknown_node) : target_node;
}

/// The caller was authenticated earlier, or by a node that has not heard of the revocation.
Error revoked_error(const Caller& caller) {
  return {Errc::unauthenticated, "revoked: the token of " + caller.subject + " is no longer valid"};
}

/// Tells a client that its call is not about this node, so that another one may be asked.
Error for_other_node(Error refusal, const RpcCall& call) {
  if (call.from_node().empty()) refusal.with("try_other_node", true);
  return refusal;
}

}  // namespace

void RpcCall::call_ended(Result<Value> result) {
  record_ = nullptr;
  if (rpc_ != nullptr) rpc_->record_trace(*this, result);
  if (deferred_ != nullptr && deferred_->audit)
    rpc_->finish_audited(*this, std::move(result));
  else
    deliver(std::move(result));
}

void RpcCall::deliver(Result<Value> result) {
  try {
    on_result(std::move(result));
  } catch (const std::bad_alloc&) {
    on_result(fail(result_without_memory(out_of_memory())));
  }
}

const MethodEntry* RPCMethods::find_public(const MethodPath& path) {
  const ServiceEntry* entry = runner_.snapshot().find(path.service);
  if (entry == nullptr || entry->generation == nullptr) return nullptr;
  const MethodEntry* method = entry->generation->find(path.method);
  return method != nullptr && method->is_public ? method : nullptr;
}

Result<void> RPCMethods::check(const MethodPath& path, Value params) {
  const MethodEntry* method = find_public(path);
  if (method != nullptr) return CallRunner::check_params(*method, std::move(params));
  const RegistrySnapshot& snapshot = runner_.snapshot();
  return fail(not_found_error(snapshot, snapshot.find(path.service), path));
}

bool RPCMethods::may_run(const MethodPath& path) {
  const ServiceEntry* entry = runner_.snapshot().find(path.service);
  if (entry == nullptr || entry->generation == nullptr) return false;
  const MethodEntry* method = entry->generation->find(path.method);
  return method != nullptr && method->is_public && runner_.may_run(*method) && !entry->holds(*method);
}

namespace {

/// Deletes itself when it has ended.
class CallWithCallback final : public RpcCall {
 public:
  CallWithCallback(std::string peer, std::move_only_function<void(Result<Value>)> done)
      : peer_(std::move(peer)), done_(std::move(done)) {}
  void on_result(Result<Value> result) override {
    done_(std::move(result));
    const std::unique_ptr<CallWithCallback> self(this);  // not after std::bad_alloc: then it is called again
  }
  [[nodiscard]] std::string peer() const override { return peer_; }

 private:
  const std::string peer_;
  std::move_only_function<void(Result<Value>)> done_;
};

}  // namespace

void RPCMethods::call(CallRequest request, std::string peer,
                      std::move_only_function<void(Result<Value>)> done) {
  call(std::move(request), *std::make_unique<CallWithCallback>(std::move(peer), std::move(done)).release());
}

void RPCMethods::call(CallRequest request, RpcCall& call) {
  call.rpc_ = this;
  call.reported_failure = false;
  call.deferred_.reset();
  if (traces_ != nullptr && call.origin == RpcCall::Origin::outside) begin_trace(request, call);
  if (!request.target.empty() && request.target != "local") {
    const Result<bool> is_remote = is_remote_call(request, runs_here(request.path));
    if (!is_remote) return refuse(call, runner_.stats().unknown(), is_remote.error());
    if (*is_remote) return send_remote(std::move(request), call);
  }
  dispatch(std::move(request), call);
}

void RPCMethods::begin_trace(const CallRequest& request, RpcCall& call) {
  RpcCall::TraceStart& begun = call.trace_start_;
  begun.trace = request.options.trace;
  begun.span = request.options.span;
  begun.parent = request.options.parent_span;
  begun.caller = request.caller;
  begun.started = runner_.executor().clock().now();
  begun.method = nullptr;
  begun.path.clear();
  begun.node.clear();
  begun.is_remote = false;
  begun.is_kept = begun.trace != TraceId{} && traces_->should_keep(request.options.trace[1], begun.started);
  begun.is_exported = traces_->export_queue() != nullptr && (request.options.trace_flags & 1) != 0;
  begun.trace_flags = request.options.trace_flags;
  begun.trace_state = request.options.trace_state;
}

/// Failed calls are always kept; the nodes' own internal requests have no trace.
void RPCMethods::record_trace(RpcCall& call, const Result<Value>& result) {
  RpcCall::TraceStart& begun = call.trace_start_;
  if (traces_ == nullptr || begun.trace == TraceId{}) return;
  const bool is_kept = begun.is_kept || !result || call.reported_failure;
  if (!is_kept) traces_->leave_out();
  if (!is_kept && !begun.is_exported) return;
  const Clock& clock = runner_.executor().clock();
  TracedCall traced;
  traced.trace[0] = begun.trace[0];
  traced.trace[1] = begun.trace[1];
  traced.span = begun.span;
  traced.parent = begun.parent;
  traced.path = begun.method == nullptr ? begun.path : begun.method->service + '/' + begun.method->method;
  if (begun.caller != nullptr)
    traced.caller = std::shared_ptr<const std::string>(begun.caller, &begun.caller->subject);
  traced.from_node = call.from_node();
  traced.http_route = call.http_route();
  traced.to_node = call.ran_on;
  if (traced.to_node.empty() && begun.is_remote)
    traced.to_node = result ? begun.node : failed_node(result.error(), begun.node);
  const auto duration = clock.now() - begun.started;
  traced.duration_ns = std::chrono::nanoseconds(duration).count();
  traced.started = clock.wall() - std::chrono::duration_cast<WallTime::duration>(duration);
  if (!result) traced.error = static_cast<int>(result.error().code());
  if (call.reported_failure) traced.error = static_cast<int>(Errc::method_failed);
  traced.trace_flags = begun.trace_flags;
  traced.trace_state = std::move(begun.trace_state);
  if (begun.is_exported) traces_->export_queue()->add(traced);
  if (is_kept) traces_->add(std::move(traced));
}

/// Also true while calls of the service wait.
bool RPCMethods::runs_here(const MethodPath& path) {
  const ServiceEntry* entry = runner_.snapshot().find(path.service);
  return (entry != nullptr && entry->holds_calls()) || find_public(path) != nullptr;
}

Result<bool> RPCMethods::is_remote_call(const CallRequest& request, bool is_local) const {
  const RemoteRouter* elsewhere = runner_.remote_router();
  if (elsewhere == nullptr) return false;
  return elsewhere->is_remote(request.target, request.path, is_local);
}

bool RPCMethods::may_run_elsewhere(const CallRequest& request, const MethodEntry& method) const {
  if (method.generation->has_ever_failed() && runner_.is_balanced(method, request.target, *request.caller))
    return true;
  return !covers(request.caller->role, method.role) && runner_.remote_router() != nullptr &&
         runner_.remote_router()->is_allowed_only_elsewhere(request, method, runner_.rights());
}

/// A caller whose role and rules are not enough is refused here already. The other node checks again.
void RPCMethods::send_remote(CallRequest request, RpcCall& call) {
  if (refuses(request.path))
    return refuse(call, runner_.stats().unknown(), for_other_node(draining_error(), call));
  if (revocations().is_revoked(*request.caller))
    return refuse(call, runner_.stats().unknown(), revoked_error(*request.caller));
  if (const MethodEntry* known = find_public(request.path);
      known != nullptr && !covers(request.caller->role, known->role)) {
    const std::string_view node = runner_.remote_router()->target_node_id(request.target);
    if (auto admitted = check_rules(request, *known, call, node); !admitted)
      return refuse(call, known->stats, std::move(admitted.error()));
  }
  call.trace_start_.path = request.path.text();
  call.trace_start_.is_remote = true;
  call.trace_start_.node = runner_.remote_router()->target_node_id(request.target);
  if (CallRecord* record = runner_.start_remote(std::move(request), call)) call.record_ = record;
}

bool RPCMethods::refuses(const MethodPath& path) const {
  return draining_ && !(allows_maintenance_ && (is_maintenance(path) || reads_records(path)));
}

Error RPCMethods::draining_error() const {
  return {Errc::draining, "node " + runner_.node_id() + " accepts no new calls",
          Value{{"retry_after", 1},
                {"hint", "call another node, or run: p2p_admin resume " + runner_.node_id()}}};
}

void RPCMethods::dispatch(CallRequest request, RpcCall& call) {
  const RegistrySnapshot& snapshot = runner_.snapshot();
  const ServiceEntry* entry = snapshot.find(request.path.service);
  if (entry != nullptr && entry->holds_calls() && runner_.waits_here(*entry, request.target))
    return wait_for_service(std::move(request), call, *entry);
  const MethodEntry* method = entry == nullptr || entry->generation == nullptr
                                  ? nullptr
                                  : entry->generation->find(request.path.method);
  if (method == nullptr || !method->is_public) {  // outside callers must not be able to tell the two apart
    if (const Result<bool> is_remote = is_remote_call(request, false); is_remote && *is_remote)
      return send_remote(std::move(request), call);
    return refuse_unknown(request, call, not_found_error(snapshot, entry, request.path));
  }
  if (entry->holds(*method)) [[unlikely]]
    return hold(std::move(request), call, *entry, *method);
  if (may_run_elsewhere(request, *method)) return send_remote(std::move(request), call);
  if (auto allowed = check_permission(request, *method, call); !allowed)
    return refuse(call, method->stats, std::move(allowed.error()));
  // SideLoopHandler has checked this; an error is safer than running the method here.
  if (!runner_.is_home() && !method->threadsafe && method->cache == nullptr)
    return refuse(
        call, method->stats,
        Error(Errc::internal,
              method->path +
                  " was not run: it reached the wrong thread, which is a bug in the node; please report it"));
  call.trace_start_.method = method->stats;
  if (method->role >= Role::operator_ && audit_ != nullptr) prepare_audit(request, *method, call);
  if (CallRecord* record = runner_.start(*method, std::move(request), call)) call.record_ = record;
  // Without a record the call has ended already, and `call` may be destroyed.
}

/// A call from another node is never passed on. That node tries another copy when this one refuses.
void RPCMethods::hold(CallRequest request, RpcCall& call, const ServiceEntry& entry,
                      const MethodEntry& method) {
  if (!call.from_node().empty() && runner_.can_stream_elsewhere(method, {}, *request.caller))
    return refuse(
        call, method.stats,
        Error(Errc::draining, "service " + entry.name + " accepts no new streams until it has been reloaded",
              Value{{"retry_after", 1}, {"hint", "call another copy, or try again later"}}));
  if (method.is_interchangeable() && runner_.can_stream_elsewhere(method, request.target, *request.caller))
    return send_remote(std::move(request), call);
  wait_for_service(std::move(request), call, entry);
}

void RPCMethods::record_denial(const CallRequest& request, const MethodEntry& method, const RpcCall& call,
                               std::string_view reason) {
  if (audit_ == nullptr) return;
  AuditedCall denied;
  denied.caller = request.caller;
  denied.peer = call.peer();
  denied.path = method.path;
  denied.trace = request.options.trace;
  audit_->record_denial(denied, reason);
}

Result<void> RPCMethods::check_rules(CallRequest& request, const MethodEntry& method, const RpcCall& call,
                                     std::string_view node) {
  const Rights::Nodes nodes(node.empty() ? 0 : 1, std::string(node));
  Result<CallerPtr> admitted =
      runner_.rights().admit_call(request.caller, request.path, request.params, method.role, nodes);
  if (!admitted) {
    record_denial(request, method, call, "role");
    return fail(std::move(admitted.error()));
  }
  request.caller = *std::move(admitted);
  return {};
}

Result<void> RPCMethods::check_permission(CallRequest& request, const MethodEntry& method,
                                          const RpcCall& call) {
  if (revocations().is_revoked(*request.caller)) return fail(revoked_error(*request.caller));
  if (!covers(request.caller->role, method.role)) [[unlikely]] {
    if (auto admitted = check_rules(request, method, call, runner_.node_id()); !admitted) return admitted;
  }
  if (call.origin == RpcCall::Origin::balanced_service_call) return {};
  if (!request.caller->may_call(request.path, runner_.node_id())) {
    record_denial(request, method, call, "scope");
    return fail(Errc::forbidden, "the token lacks the scope rpc:" + method.path);
  }
  if (refuses(request.path)) {
    const bool is_for_any_copy = request.target.empty() && request.path.service != "system";
    return fail(is_for_any_copy ? for_other_node(draining_error(), call) : draining_error());
  }
  const bool full = in_flight_.is_reached();
  if (full) ++refused_over_limit_;
  if (full)
    return fail(Errc::overloaded,
                "this node is at its limit of " + std::to_string(in_flight_.limit()) +
                    " concurrent calls; retry later",
                Value{{"retry_after", 1}});
  if (method.role == Role::admin && audit_ != nullptr && !audit_->writable() &&
      !is_job_follow_up(request.path))
    return fail(audit_unavailable(*audit_));
  return {};
}

void RPCMethods::prepare_audit(const CallRequest& request, const MethodEntry& method, RpcCall& call) {
  if (call.deferred_ == nullptr) call.deferred_ = std::make_unique<RpcCall::DeferredState>();
  RpcCall::DeferredState& deferred = *call.deferred_;
  deferred.audit = true;
  deferred.durable = method.role == Role::admin && !is_job_follow_up(request.path);
  deferred.started = runner_.executor().clock().now();
  deferred.audited.caller = request.caller;
  deferred.audited.peer = call.peer();
  deferred.audited.path = method.path;
  deferred.audited.params = mask_secrets(request.params, method);
  deferred.audited.shows_params = method.role == Role::admin;
  deferred.audited.trace = request.options.trace;
  if (!deferred.durable)
    (void)audit_->record_start(deferred.audited, nullptr);
  else if (method.cache == nullptr)  // otherwise the run of the method is recorded, if there is one
    call.to_record = &deferred.audited;
}

void RPCMethods::finish_audited(RpcCall& call, Result<Value> result) {
  RpcCall::DeferredState& deferred = *call.deferred_;
  deferred.audit = false;
  call.to_record = nullptr;
  deferred.audited.outcome = !result                 ? errc_name(result.error().code())
                             : call.reported_failure ? failed_outcome
                                                     : "ok";
  deferred.audited.milliseconds = milliseconds(runner_.executor().clock().now() - deferred.started);
  if (!deferred.durable) {
    audit_->record_call(std::move(deferred.audited), nullptr);
    return call.deliver(std::move(result));
  }
  auto writing = std::make_shared<RpcCall*>(&call);
  deferred.awaiting_audit = writing;
  audit_->record_call(std::move(deferred.audited),
                      [audit = audit_, writing, result = std::move(result)](bool written) mutable {
                        RpcCall* waiting_call = std::exchange(*writing, nullptr);
                        if (waiting_call == nullptr) return;  // the caller left meanwhile
                        waiting_call->deferred_->awaiting_audit.reset();
                        // A call that was refused for want of its first record has not run.
                        if (written || (!result && result.error().code() == Errc::audit_unavailable))
                          waiting_call->deliver(std::move(result));
                        else
                          waiting_call->on_result(fail(not_recorded(*audit)));
                      });
}

/// The start-up wait applies once, however many steps the start of the service takes.
void RPCMethods::wait_for_service(CallRequest request, RpcCall& call, const ServiceEntry& entry) {
  const Instant now = runner_.executor().clock().now();
  if (call.deferred_ == nullptr) {
    call.deferred_ = std::make_unique<RpcCall::DeferredState>();
    call.deferred_->service = request.path.service;
    call.deferred_->method = request.path.method;
    call.deferred_->target = request.target;
    call.deferred_->wait_until = now + runner_.startup_wait_for(entry, request.path.method);
    if (request.options.timeout_ns > 0)
      call.deferred_->wait_until =
          std::min(call.deferred_->wait_until, now + std::chrono::nanoseconds(request.options.timeout_ns));
  }
  RpcCall::DeferredState& deferred = *call.deferred_;
  deferred.request = std::move(request);
  if (now < deferred.wait_until)
    deferred.waiting_id =
        runner_.waiters().wait(entry.name, deferred.wait_until, [this, &call, since = now](bool) {
          call.deferred_->waiting_id = 0;
          CallRequest retry = std::move(call.deferred_->request);
          retry.path = {call.deferred_->service, call.deferred_->method};
          retry.target = call.deferred_->target;
          const std::chrono::nanoseconds waited = runner_.executor().clock().now() - since;
          if (retry.options.timeout_ns > 0)
            retry.options.timeout_ns = std::max<std::int64_t>(1, retry.options.timeout_ns - waited.count());
          dispatch(std::move(retry), call);
        });
  if (deferred.waiting_id == 0) refuse(call, runner_.stats().unknown(), not_running(entry));
}

void RPCMethods::refuse_unknown(const CallRequest& request, RpcCall& call, Error error) {
  call.trace_start_.path = request.path.text();
  if (not_found_handler_) error = not_found_handler_(request, std::move(error));
  refuse(call, runner_.stats().unknown(), std::move(error));
}

void RPCMethods::refuse(RpcCall& call, CallStats::MethodId id, Error error) {
  runner_.stats().count_refused(id, error.code());
  if (call.trace_start_.method == nullptr && id != runner_.stats().unknown()) call.trace_start_.method = id;
  const Result<Value> refused = fail(with_may_have_run(std::move(error), false));
  record_trace(call, refused);
  call.on_result(refused);
}

void RPCMethods::cancel(RpcCall& call, Errc why) {
  if (call.record_ != nullptr) {
    runner_.cancel(*std::exchange(call.record_, nullptr), why);
  } else if (call.deferred_ != nullptr && call.deferred_->waiting_id != 0) {
    runner_.waiters().cancel(std::exchange(call.deferred_->waiting_id, 0));
    refuse(call, runner_.stats().unknown(), Error(Errc::cancelled, "the caller disconnected"));
  } else if (call.deferred_ != nullptr && call.deferred_->awaiting_audit != nullptr) {
    *std::exchange(call.deferred_->awaiting_audit, nullptr) = nullptr;
    call.on_result(fail(Errc::cancelled, "the caller disconnected"));
  }
}

}  // namespace p2p
