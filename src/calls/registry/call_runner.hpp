// CallRunner: runs methods on one loop and manages each call until it ends: generation pin, identity,
// deadline, cancellation, statistics. Used by RPCMethods for requests from outside and by ServiceBridge for
// calls between services.
//
// A call between services costs a lookup, a pin, an entry in the deadline wheel and the method's coroutine
// frames; nothing is posted, serialized or copied. The called method resumes its caller directly.
//
// A node with several loops has a runner on each. The first one is the home loop, where every service lives.
// The others are side loops: they run methods that are declared threadsafe and forward all other calls to the
// home loop. Calls that run elsewhere belong to OutstandingCalls.
//
// Threads:  the loop's own.
// Lifetime: outlives every call. At the end call `fail_all`, then run the loop until `running` is 0.
#pragma once

#include <coroutine>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "model/revocations.hpp"
#include "registry/call_audit.hpp"
#include "registry/call_record.hpp"
#include "registry/live_call.hpp"
#include "registry/method_registry.hpp"
#include "registry/running_work.hpp"
#include "registry/service_waiters.hpp"

namespace p2p {

class CallRunner {
 public:
  static constexpr std::uint8_t max_depth =
      32;  ///< nested calls; stops two services that call each other endlessly

  /// `audit` may be null. `slot` is this loop's index in Pins.
  CallRunner(MethodRegistry& registry, Executor& executor, CallStats& stats, CallAudit* audit,
             std::string node_id, unsigned slot = 0);
  CallRunner(const CallRunner&) = delete;
  CallRunner& operator=(const CallRunner&) = delete;
  ~CallRunner();

  /// Makes this the runner of a side loop. `home` must outlive it. Call before anything runs.
  void set_home(CallRunner& home) noexcept { home_ = &home; }
  [[nodiscard]] bool is_home() const noexcept { return home_ == nullptr; }
  /// Routes calls to other nodes; null: no calls leave this node. Call before anything runs.
  void set_remote_router(RemoteRouter* router) noexcept { outstanding_.set_router(router); }
  [[nodiscard]] RemoteRouter* remote_router() const noexcept { return outstanding_.router(); }
  [[nodiscard]] bool may_run(const MethodEntry& method) const noexcept {
    return home_ == nullptr || method.cache != nullptr ||
           (method.threadsafe && !method.generation->is_home_only());
  }
  /// The runner of the call that `context` belongs to; `home` for a service's background tasks, which are no
  /// calls.
  [[nodiscard]] static CallRunner& runner_of(const Context* context, CallRunner& home) noexcept {
    if (context == nullptr || context->owner == nullptr) return home;
    return *static_cast<const CallRecord*>(context->owner)->runner;
  }

  /// The registry as this loop sees it now.
  [[nodiscard]] const RegistrySnapshot& snapshot() { return view_.get(); }
  /// Keeps the snapshot unchanged while the result lives, within one turn of the loop.
  [[nodiscard]] RegistryView::Hold hold_snapshot() { return view_.hold(); }
  [[nodiscard]] CallStats& stats() noexcept { return stats_; }
  [[nodiscard]] ServiceWaiters& waiters() noexcept { return waiters_; }
  [[nodiscard]] OutstandingCalls& outstanding() noexcept { return outstanding_; }
  [[nodiscard]] Executor& executor() noexcept { return executor_; }
  [[nodiscard]] const std::string& node_id() const noexcept { return node_id_; }

  /// The timeout of methods that declare none, for calls that begin from now on.
  void set_default_timeout(std::chrono::nanoseconds timeout) { default_timeout_ns_ = timeout.count(); }
  [[nodiscard]] std::int64_t timeout_of(const MethodEntry& method) const noexcept {
    return method.timeout_ns > 0 ? method.timeout_ns : default_timeout_ns_;
  }
  /// For an entry that holds calls. False: the service is moving to this node, and the router holds them instead.
  [[nodiscard]] bool waits_here(const ServiceEntry& entry, std::string_view target) const;
  /// Whether that service has made this call, or one that led to it.
  [[nodiscard]] static bool is_own_call(const CallRecord& record, std::string_view service);
  /// How long a call of `method` without a deadline waits while the service is `starting`.
  [[nodiscard]] std::chrono::nanoseconds startup_wait_for(const ServiceEntry& entry,
                                                          std::string_view method) const;
  /// Validates the parameters as `start` would, without running the method.
  [[nodiscard]] static Result<void> check_params(const MethodEntry& method, Value params);
  /// Runs `method` of a running service for `receiver`. The caller has checked permissions (RPCMethods). The
  /// returned record can be passed to `cancel` until `call_ended`; null when the call has ended already.
  CallRecord* start(const MethodEntry& method, CallRequest request, CallReceiver& receiver);
  /// The same, but ignores cached results.
  CallRecord* start_uncached(const MethodEntry& method, CallRequest request, CallReceiver& receiver);
  /// The same for a health check: it is not counted, audited or queued, and only the request's timeout applies.
  CallRecord* start_check(const MethodEntry& method, CallRequest request, CallReceiver& receiver);
  /// The same for a method on another node: the one that `request.target` names, or any that offers it.
  CallRecord* start_remote(CallRequest request, CallReceiver& receiver);
  /// The receiver gets the error `why` now; the method is asked to stop.
  void cancel(CallRecord& record, Errc why);

  /// A call from a service: returns the coroutine to run next. `self` is the service's own identity, used
  /// when no user is behind the call.
  std::coroutine_handle<> start(detail::PendingCall& call, Context* parent, std::coroutine_handle<> waiter,
                                const CallerPtr& self);
  /// The same for a call whose selector names another node.
  std::coroutine_handle<> start_remote(detail::PendingCall& call, Context* parent,
                                       std::coroutine_handle<> waiter, const CallerPtr& self);
  static void finish(detail::PendingCall& call);
  static void drop(detail::PendingCall& call) noexcept;
  /// The same for a service that reads a stream item by item; see <p2p/detail/runtime.hpp>.
  std::coroutine_handle<> next_item(detail::PendingCall& call, Context* parent,
                                    std::coroutine_handle<> reader, const CallerPtr& self);
  [[nodiscard]] static bool take_item(detail::PendingCall& call);
  [[nodiscard]] static bool has_item(const detail::PendingCall& call) noexcept;
  /// For a receiver that wants items: true with the next one. False when there is none yet (`items_ready`
  /// follows) or at the end (`call_ended` was called).
  [[nodiscard]] bool take_item(CallRecord& record, Value& item);

  /// Whether a service on this node can call `path` here, now or once the service has started.
  [[nodiscard]] bool has_method(const MethodPath& path);
  /// Whether a call of this local method goes through the balancer (Generation::note_failure).
  [[nodiscard]] bool is_balanced(const MethodEntry& method, std::string_view target,
                                 const Caller& caller) const;
  /// Whether this is a stream that another node offers too, so that it need not wait here (ServiceEntry::holds).
  [[nodiscard]] bool can_stream_elsewhere(const MethodEntry& method, std::string_view target,
                                          const Caller& caller) const;
  /// Whether `known` is still valid, so that a call through it needs no lookup.
  [[nodiscard]] bool is_resolved(const detail::Resolved* known);

  /// `method_path` blocked the loop for `time` without a pause, longer than slow_step.
  static constexpr std::chrono::milliseconds slow_step{100};
  using SlowStepHandler = std::function<void(std::string_view method_path, std::chrono::milliseconds time)>;
  void on_slow_step(SlowStepHandler handler) { slow_step_handler_ = std::move(handler); }
  /// Resumes `step`, a coroutine of `context`, and reports it if it was slow.
  void run_step(const Context* context, std::coroutine_handle<> step);
  /// The same under another name; `work` is what other threads see as the loop's current work.
  void run_step(const Context* context, std::string_view method_path, RunningWork::Step work,
                std::coroutine_handle<> step);
  /// The same, but `context` may be null: a caller outside any service.
  void resume(const Context* context, std::coroutine_handle<> step);
  /// For another thread that finds the loop blocked.
  [[nodiscard]] const RunningWork& work() const noexcept { return work_; }
  /// Names of the background tasks that run on this loop.
  [[nodiscard]] TaskNames& task_names() noexcept { return task_names_; }

  /// Asks everything that runs under `context` to stop: what it awaits is woken with that reason.
  void stop(Context& context, Stop why);

  /// Starts queued calls after the limit of `limiter` was raised.
  void admit_waiting(ConcurrencyLimiter& limiter);

  /// Streams that run on `generation` on this loop.
  [[nodiscard]] std::int64_t count_streams_of(const Generation& generation) const;
  /// Whether a call on this loop runs on `generation` that has neither timed out nor been cancelled.
  [[nodiscard]] bool has_live_calls_of(const Generation& generation) const;
  /// Appends such calls of all generations with this number, apart from health checks.
  void add_live_calls_of(std::uint64_t number, std::vector<LiveCall>& calls) const;
  /// Cancels the calls that run on `generation`; those that do not end keep their pins.
  void cancel_calls_of(const Generation& generation);
  /// The node is stopping: receivers get `draining` now, and the methods are asked to stop.
  void fail_all();
  /// Ends the calls whose credential `rule` revokes, and all other work of this loop that runs on one.
  void end_revoked(RevocationRule rule);
  [[nodiscard]] Revocations& revocations() noexcept { return revocations_; }
  [[nodiscard]] const Rights& rights() const { return revocations_.rights(); }

 private:
  /// The trace that log lines written under `context` belong to.
  [[nodiscard]] static LogTrace trace_of(const Context& context);
  friend class CallStream;
  friend class OutstandingCalls;

  CallRecord& record_for_service(detail::PendingCall& call, Context* parent, std::coroutine_handle<> waiter,
                                 const CallerPtr& self);
  [[nodiscard]] std::coroutine_handle<> refuse_early(CallRecord& record, const Context* parent);
  CallRecord& record_for(CallRequest& request, CallReceiver& receiver);
  CallRecord& make_record();
  CallRecord& acquire_record();
  void release_record(CallRecord& record);
  void begin(CallRecord& record, const MethodEntry& method, std::int64_t timeout_ns);
  void watch_deadline(CallRecord& record, std::int64_t deadline_ns) {
    wheel_.add(record, deadline_ns);
    if (!timer_armed_) arm_timer();
  }
  void set_frame(CallRecord& record, detail::Frame frame, bool wants_items);
  void set_stream(CallRecord& record, bool wants_items);
  void count_refusal(const CallRecord& record, const MethodEntry& method, Errc code);
  [[nodiscard]] const MethodEntry* resolved_method(const detail::Resolved* known);
  void store_resolved(detail::Resolved* known, const MethodEntry& method);
  std::coroutine_handle<> look_up(CallRecord& record, Instant wait_until);
  std::coroutine_handle<> invoke(CallRecord& record, const MethodEntry& method);
  std::coroutine_handle<> deny(CallRecord& record, const MethodEntry& method);
  std::coroutine_handle<> invoke_cached(CallRecord& record, const MethodEntry& method);
  CallRecord* start_cached(const MethodEntry& method, CallRequest request, CallReceiver& receiver);
  void prepare_values(CallRecord& record, const MethodEntry& method, bool audits);
  [[nodiscard]] detail::Frame start_method(detail::PendingCall& call, const MethodEntry& method);
  std::coroutine_handle<> wait_for_service(CallRecord& record, const ServiceEntry& entry, Instant until);
  std::coroutine_handle<> hold(CallRecord& record, const ServiceEntry& entry, const MethodEntry& method,
                               Instant until);
  std::coroutine_handle<> send_to_home_loop(CallRecord& record, const MethodEntry& method);
  std::coroutine_handle<> send_to_node(CallRecord& record);
  std::coroutine_handle<> fail_pending(CallRecord& record, Error error);
  std::coroutine_handle<> complete_pending(CallRecord& record, Value result);
  std::coroutine_handle<> fail_soon(CallRecord& record, Stop why);
  void inherit(CallRecord& record, Context* parent, const CallerPtr& self, bool as_service);
  [[nodiscard]] static Error error_of(CallRecord& record, Error error);
  Result<Value> take_result(CallRecord& record);
  void count(CallRecord& record, const std::optional<Error>& failure, bool reported_failure);
  void end(CallRecord& record);
  [[nodiscard]] static Error stop_error(Stop why);
  static void stop_waiting(detail::PendingCall& call) noexcept;
  void abandon(CallRecord& record, Stop why);
  void expire(CallRecord& record);
  void fail_requests(Errc code, std::string_view why, const std::function<bool(const Caller&)>& is_affected);
  void fail_early(CallRecord& record, Errc code, std::string message);
  [[nodiscard]] AuditedCall make_audited_call(const CallRecord& record, const MethodEntry& method) const;
  /// True: the call is queued until its record is on disk.
  [[nodiscard]] bool wait_for_start_record(CallRecord& record);
  void run_recorded(CallRecord& record, bool written);
  void refuse_queued(CallRecord& record, Error error);
  void audit_service_call(CallRecord& record, std::string_view outcome);
  [[nodiscard]] static const MethodEntry* held_method(const CallRecord& record, const ServiceEntry& entry);
  [[nodiscard]] bool is_balanced(const CallRecord& record, const MethodEntry& method) const;
  void release_limiter(CallRecord& record);
  void end_queued(CallRecord& record, Errc code);
  void arm_timer();
  static void on_method_ended(detail::Completion* completion) noexcept;

  RegistryView view_;
  Executor& executor_;
  CallStats& stats_;
  CallAudit* audit_;
  std::string node_id_;
  unsigned slot_;
  std::int64_t default_timeout_ns_ = 30'000'000'000;
  CallRunner* home_ = nullptr;  // null: this is the home loop's runner
  OutstandingCalls outstanding_{*this};
  DeadlineWheel wheel_;
  ServiceWaiters waiters_;
  bool timer_armed_ = false;
  SlowStepHandler slow_step_handler_;
  RunningWork work_;
  TaskNames task_names_;
  Revocations revocations_;
  std::vector<std::unique_ptr<CallRecord>> records_;  // all records ever made
  std::vector<CallRecord*> free_;
};

}  // namespace p2p
