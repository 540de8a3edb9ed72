// RPCMethods: runs requests from outside the node. It finds the public method, checks the caller's role and
// scopes, limits the number of concurrent calls and writes audit records and traces.
//
// Order of the checks: the method exists, role or rule, scope, then the parameters.
//
// A request whose target is another node, or for a method that only other nodes offer, is forwarded
// (RemoteRouter); the other node then checks it.
//
// A node with several loops has one on each; the limit of concurrent calls applies to the whole node.
//
// Threads: the loop's own.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "registry/call_runner.hpp"
#include "registry/in_flight_limit.hpp"
#include "telemetry/trace_ring.hpp"

namespace p2p {

class RPCMethods;

/// One request. Owned by its receiver, and reusable after `on_result`.
class RpcCall : private CallReceiver {
 public:
  RpcCall() = default;
  RpcCall(const RpcCall&) = delete;
  RpcCall& operator=(const RpcCall&) = delete;

  /// Exactly once, perhaps inside RPCMethods::call. If it throws std::bad_alloc, it is called again with an error: until
  /// the result is written it must change nothing that this would disturb, and not destroy the call.
  virtual void on_result(Result<Value> result) = 0;
  [[nodiscard]] std::string peer() const override = 0;
  /// The node that forwarded the request; empty: it came from a client.
  [[nodiscard]] virtual std::string_view from_node() const noexcept { return {}; }
  /// The pattern of the route of the HTTP API on which it arrived, a constant; empty: none.
  [[nodiscard]] virtual std::string_view http_route() const noexcept { return {}; }

  /// The balancer may hand a call back to this node. Such a call has been traced already, and if a service has made
  /// it, the limits on requests from outside do not apply.
  enum class Origin : std::uint8_t { outside, balanced_request, balanced_service_call };
  Origin origin = Origin::outside;

  using CallReceiver::age_ns;
  using CallReceiver::items_ready;
  using CallReceiver::listener;
  using CallReceiver::ran_on;
  using CallReceiver::reported_failure;
  using CallReceiver::wants_items;

 protected:
  ~RpcCall() = default;

 private:
  friend class RPCMethods;
  void call_ended(Result<Value> result) final;
  void deliver(Result<Value> result);

  /// State of a request that waits for its service to start, or that must be audited.
  struct DeferredState {
    std::string service, method, target;
    CallRequest request;
    AuditedCall audited;
    Instant started;
    Instant wait_until;  ///< for its service to start
    std::uint64_t waiting_id = 0;
    std::shared_ptr<RpcCall*>
        awaiting_audit;  ///< the call that gets the result once the audit record is on disk
    bool audit = false, durable = false;
  };
  /// What the trace record of the call will contain.
  struct TraceStart {
    TraceId trace{};
    std::uint64_t span = 0, parent = 0;
    CallerPtr caller;
    Instant started{};
    CallStats::MethodId method = nullptr;
    std::string path;  ///< of a method that this node does not have
    std::string node;  ///< the node that the target names, when the call is forwarded
    bool is_remote = false;
    bool is_kept = false;  ///< for GET /traces, if it succeeds
    bool is_exported = false;
    std::uint8_t trace_flags = 1;
    std::shared_ptr<const std::string> trace_state;
  };
  RPCMethods* rpc_ = nullptr;
  CallRecord* record_ = nullptr;
  TraceStart trace_start_;
  std::unique_ptr<DeferredState> deferred_;
};

class RPCMethods {
 public:
  struct Limits {
    std::size_t in_flight = 1024;  ///< calls at once on this node; beyond it they are refused at once
  };

  RPCMethods(CallRunner& runner, CallAudit* audit, Limits limits)
      : runner_(runner), audit_(audit), in_flight_(runner.stats(), limits.in_flight) {}

  /// Adds details to the error of a request for a method that this node does not have. Set before the first
  /// call.
  using NotFoundHandler = std::function<Error(const CallRequest& request, Error error)>;
  void set_not_found_handler(NotFoundHandler handler) { not_found_handler_ = std::move(handler); }
  /// For calls that arrive from now on.
  void set_limits(const Limits& limits) { in_flight_.set_limit(limits.in_flight); }

  /// Stores the traces of calls; without it none are kept. Set before the first call.
  void set_traces(TraceRing* traces) { traces_ = traces; }

  /// While set, new calls are refused with `draining`; running calls continue. `allows_maintenance`: but those of
  /// model/maintenance.hpp are taken.
  void set_draining(bool draining, bool allows_maintenance = false) {
    draining_ = draining;
    allows_maintenance_ = allows_maintenance;
  }

  [[nodiscard]] Revocations& revocations() noexcept { return runner_.revocations(); }

  void call(CallRequest request, RpcCall& call);
  /// The same for a call that is neither cancelled nor read as a stream. `peer` and `done`: as RpcCall::peer and
  /// RpcCall::on_result.
  void call(CallRequest request, std::string peer, std::move_only_function<void(Result<Value>)> done);
  /// The caller disconnected or its deadline passed: `on_result` gets `why` now unless it was called already;
  /// the method is asked to stop.
  void cancel(RpcCall& call, Errc why = Errc::cancelled);

  /// After `items_ready`: true with the next item of a stream. False when there is none yet, or at the end;
  /// then `on_result` was called, or will be once its audit record is on disk.
  [[nodiscard]] bool take_item(RpcCall& call, Value& item) {
    return call.record_ != nullptr && runner_.take_item(*call.record_, item);
  }

  /// Calls refused because the node was at its limit of concurrent calls. Any thread.
  [[nodiscard]] std::uint64_t refused_over_limit() const noexcept { return refused_over_limit_; }

  /// The public method at `path` if its service is running, for policies that apply before the call (largest
  /// body).
  [[nodiscard]] const MethodEntry* find_public(const MethodPath& path);
  /// Validates the parameters of a call that may run on another node, as far as this node knows the method.
  [[nodiscard]] Result<void> check(const MethodPath& path, Value params);
  /// Whether this loop may run the method. On a side loop, check and call while holding the snapshot.
  [[nodiscard]] bool may_run(const MethodPath& path);

 private:
  friend class RpcCall;

  [[nodiscard]] bool runs_here(const MethodPath& path);
  [[nodiscard]] Result<bool> is_remote_call(const CallRequest& request, bool is_local) const;
  [[nodiscard]] bool may_run_elsewhere(const CallRequest& request, const MethodEntry& method) const;
  void send_remote(CallRequest request, RpcCall& call);
  [[nodiscard]] bool refuses(const MethodPath& path) const;
  [[nodiscard]] Error draining_error() const;
  void dispatch(CallRequest request, RpcCall& call);
  void hold(CallRequest request, RpcCall& call, const ServiceEntry& entry, const MethodEntry& method);
  void wait_for_service(CallRequest request, RpcCall& call, const ServiceEntry& entry);
  [[nodiscard]] Result<void> check_permission(CallRequest& request, const MethodEntry& method,
                                              const RpcCall& call);
  /// For a caller whose role is too low. If a rule admits the call on `node`, the request gets the admitted caller.
  [[nodiscard]] Result<void> check_rules(CallRequest& request, const MethodEntry& method, const RpcCall& call,
                                         std::string_view node);
  void record_denial(const CallRequest& request, const MethodEntry& method, const RpcCall& call,
                     std::string_view reason);
  void prepare_audit(const CallRequest& request, const MethodEntry& method, RpcCall& call);
  void refuse(RpcCall& call, CallStats::MethodId id, Error error);
  void refuse_unknown(const CallRequest& request, RpcCall& call, Error error);
  void finish_audited(RpcCall& call, Result<Value> result);
  void begin_trace(const CallRequest& request, RpcCall& call);
  void record_trace(RpcCall& call, const Result<Value>& result);

  CallRunner& runner_;
  CallAudit* audit_;
  TraceRing* traces_ = nullptr;
  InFlightLimit in_flight_;
  NotFoundHandler not_found_handler_;
  Tally refused_over_limit_;
  bool draining_ = false, allows_maintenance_ = false;
};

}  // namespace p2p
