// CallRouter: runs calls on other nodes. Placement chooses the node, RemoteCaller carries the call there, and
// the router decides whether a failed call is tried again.
//
// A call is retried at most once, on another node, and only when that is safe: the method has certainly not
// run, or it is idempotent. It is not retried when the caller has named the node, or when the retry budget is
// used up; a call whose copy has just gone needs no budget. The method's own errors are retried only if its service
// is interchangeable. A call that has not run also waits for an exclusive service that is moving.
//
// Threads:  the functions of RemoteRouter: any loop; the rest: the home loop.
// Lifetime: outlives every call runner.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/threads/executor.hpp"
#include "bridge/catalogue_view.hpp"
#include "bridge/held_call.hpp"
#include "bridge/mapping_report.hpp"
#include "bridge/moving_services.hpp"
#include "bridge/node_methods.hpp"
#include "bridge/placement.hpp"
#include "bridge/remote_caller.hpp"
#include "bridge/retry_budget.hpp"
#include "registry/outstanding_call.hpp"
#include "registry/rpc_methods.hpp"
#include "telemetry/call_stats.hpp"
#include "telemetry/trace_ring.hpp"

namespace p2p {

class CallRouter final : public RemoteRouter {
 public:
  struct Parts {
    Executor& home;
    Placement& placement;
    RemoteCaller& remote;
    std::function<CatalogueViewPtr()> catalogue;  ///< any thread
        /// Creates the call with which a service starts a broadcast.
    std::function<std::shared_ptr<OutstandingCall>(CallRunner&, CallRecord&, RemoteCallRequest)>
        make_broadcast;
    RPCMethods& rpc;   ///< of the home loop
    CallStats& stats;  ///< of calls that run on other nodes
    TraceRing& traces;
    LocalNode self;
    /// Whether other nodes accept the admin role and users' rules in this node's calls.
    bool is_fully_trusted = true;
    std::function<bool(std::string_view service)> is_deployed{};  ///< any thread
    std::function<MappingAdvice(const Target&, const MethodPath&, bool is_local, const MappingReport&)>
        advise_mapping{};
    /// Any thread. Updates `moving()` and returns true if it runs on the home loop.
    std::function<bool()> update_moving = [] { return true; };
  };
  CallRouter(Parts parts, const std::array<std::uint64_t, 2>& seed)
      : parts_(std::move(parts)), span_ids_(seed) {}

  [[nodiscard]] Result<bool> is_remote(std::string_view target, const MethodPath& path,
                                       bool is_local) const override;
  [[nodiscard]] bool is_moving(std::string_view target, std::string_view service) const override;
  [[nodiscard]] bool can_balance(std::string_view target, const MethodEntry& method,
                                 const Caller& caller) const override;
  [[nodiscard]] bool is_allowed_only_elsewhere(const CallRequest& request, const MethodEntry& method,
                                               const Rights& rights) const override;
  [[nodiscard]] std::string_view target_node_id(std::string_view target) const override;
  [[nodiscard]] Error correct_missing_name(Error error, const MethodPath& path) const override;
  [[nodiscard]] std::int64_t timeout_ns(const MethodPath& path) const override;
  [[nodiscard]] std::shared_ptr<OutstandingCall> make_call(CallRunner& caller, CallRecord& record,
                                                           RemoteCallRequest request) override;

  /// Adjusts this node's service_not_found: it becomes `unavailable` if the service is deployed and no other node has
  /// a copy. If one has, it says that the method has not run, so that the calling node tries there. Any loop.
  [[nodiscard]] Error for_missing_copy(Error error, const MethodPath& path) const;
  /// The current catalogue or, while the service moves, the last one that had it. Any loop.
  [[nodiscard]] CatalogueViewPtr catalogue_for(std::string_view service) const;
  [[nodiscard]] Explanation explain(const Target& target, const MethodPath& path, bool is_local);
  /// The explanation for `map`, which sends `report`.
  [[nodiscard]] Result<Value> advise_mapping(const Target& target, const MethodPath& path, bool is_local,
                                             const Value& report);
  [[nodiscard]] NodeMethods& node_methods() noexcept { return node_methods_; }
  [[nodiscard]] MovingServices& moving() noexcept { return moving_; }

 private:
  friend class RoutedRemoteCall;

  [[nodiscard]] bool is_deployed(std::string_view service) const {
    return parts_.is_deployed && parts_.is_deployed(service);
  }
  /// The statistics entry for calls of this method.
  [[nodiscard]] CallStats::MethodId stats_of(const std::string& path, const MethodPath& names);

  Parts parts_;
  NodeMethods node_methods_;
  std::map<std::string, CallStats::MethodId, std::less<>> stats_ids_;  // by path
  RetryBudget budget_;
  MovingServices moving_;
  HeldCall::Totals held_;
  TraceIds span_ids_;
};

}  // namespace p2p
