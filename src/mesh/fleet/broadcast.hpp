// Broadcast: the FanOut that calls one method on many nodes, with the rights of a user or a service. This header also
// chooses the nodes for a broadcast.
//
// Threads:  the home loop.
// Lifetime: shared by its owner and, while a call runs, by itself. The listener outlives it or is removed
//           with `detach_listener`.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bridge/catalogue_view.hpp"
#include "fleet/broadcast_options.hpp"
#include "registry/rpc_methods.hpp"

namespace p2p {

/// NodeRow::is_off for clients, which keep the rows of /cluster/nodes as JSON.
[[nodiscard]] bool is_off(const Value& row);

class BroadcastListener {
 public:
  /// Returns the outcome to count: that of the row, or another one if the listener has no room for the
  /// result.
  virtual std::string_view on_row(FanOutRow row) = 0;
  virtual void on_broadcast_ended() = 0;

 protected:
  ~BroadcastListener() = default;
};

/// Who started the broadcast, and the options of its calls; their timeout is that of BroadcastOptions.
struct BroadcastOrigin {
  CallerPtr caller;
  std::string peer;  ///< for the audit log
  CallOptions options{};
};

class Broadcast final : public FanOut {
 public:
  /// `nodes`: the ids of the chosen nodes, in their order.
  Broadcast(BroadcastOptions options, std::vector<std::string> nodes, BroadcastOrigin caller, RPCMethods& rpc,
            Executor& loop, BroadcastListener& listener);
  ~Broadcast() override;

  /// Never calls the listener inside. `off`: ChosenNodes::off.
  void start(std::vector<FanOutRow> off = {});
  /// From now on no listener is notified.
  void detach_listener() noexcept { listener_ = nullptr; }

 private:
  class Call;

  void start_node(std::size_t at) override;
  void cancel_node(std::size_t at) override;
  std::string_view on_row(FanOutRow row) override;
  void on_end() override;
  [[nodiscard]] std::chrono::nanoseconds time_of_call() const;
  void on_result(std::size_t at, Result<Value> result, std::chrono::nanoseconds duration);

  BroadcastOptions options_;
  const BroadcastOrigin caller_;
  RPCMethods& rpc_;
  BroadcastListener* listener_;
  std::string service_, method_;
  std::vector<std::unique_ptr<Call>> calls_;  // by node; null before the call starts and after it ended
  Revocations::Watch revocation_;
  std::shared_ptr<FanOut> self_;  // keeps this object alive from start() to the last row
};

/// Chooses nodes from the rows of /cluster/nodes. `self_excluded`: this node was left out, which is the
/// default when no node is selected explicitly. `chance` is the seed for a random order.
struct ChosenNodes {
  std::vector<std::string> ids;
  bool self_excluded = false;
  std::vector<FanOutRow> off{};  ///< the rows of the chosen nodes that are dead or have left
  std::vector<std::string>
      left{};  ///< machines of the inventory that match, but were not chosen because they have left
};
[[nodiscard]] ChosenNodes choose_nodes(const BroadcastOptions& options, const NodeRows& rows,
                                       const TraceId& chance);

/// The expected outcome of each node, for a dry run. Calls nothing.
[[nodiscard]] std::vector<FanOutRow> plan_broadcast(const std::vector<std::string>& ids, const NodeRows& rows,
                                                    const CatalogueView& offers, const MethodPath& path);

/// forbidden when `caller` lacks the role for the method, or the method does not allow broadcasts.
[[nodiscard]] Result<void> may_broadcast(const Caller& caller, const OfferedMethod* method);
/// The part of that which does not depend on the caller.
[[nodiscard]] Result<void> check_broadcastable(const OfferedMethod* method);

}  // namespace p2p
