// Broadcast: calls one method on many nodes. Each chosen node gets a row: its result, or why there is none.
// The broadcast ends with the last row. What stops it early (enough successes, a quorum, too many failures,
// its time limit, a disconnected client) still gives a row for every node.
//
// The nodes are called through RPCMethods with a target, a limited number at a time: when one responds, the
// next is called.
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

#include "bridge/broadcast_options.hpp"
#include "bridge/catalogue_view.hpp"
#include "registry/rpc_methods.hpp"

namespace p2p {

/// The outcome of a row with this error: "timeout", "unreachable", "dead", "draining", "denied",
/// "no_such_method", "cancelled" or "method_failed".
[[nodiscard]] std::string_view outcome_of(const Error& error);

/// Whether the node with this row of /cluster/nodes is dead or has left.
[[nodiscard]] bool is_off(const Value& row);

struct BroadcastRow {
  std::string node;
  std::string_view
      outcome;  ///< "ok", "failed" (`result` says so), one of outcome_of(), or "planned" in a dry run
  Value result;
  std::optional<Error> error;
  double duration_ms = 0;
  std::int64_t age_ns = -1;  ///< age of a cached result; -1: the method ran
  std::size_t index = 0;     ///< index among the chosen nodes: rows arrive in any order

  [[nodiscard]] bool ok() const noexcept { return outcome == "ok"; }
  /// The row as a JSON object of the API. Moves the result out.
  [[nodiscard]] Value take_value();
};

class BroadcastListener {
 public:
  /// Returns the outcome to count: that of the row, or another one if the listener has no room for the
  /// result.
  virtual std::string_view on_row(BroadcastRow row) = 0;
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

class Broadcast final : public std::enable_shared_from_this<Broadcast> {
 public:
  /// `nodes`: the ids of the chosen nodes, in their order.
  Broadcast(BroadcastOptions options, std::vector<std::string> nodes, BroadcastOrigin caller, RPCMethods& rpc,
            Executor& loop, BroadcastListener& listener);
  Broadcast(const Broadcast&) = delete;
  Broadcast& operator=(const Broadcast&) = delete;
  ~Broadcast();

  /// Never calls the listener inside. `off`: ChosenNodes::off.
  void start(std::vector<BroadcastRow> off = {});
  /// Cancels running calls and starts no further ones. `why` is "client", "deleted", "revoked" or "total_timeout"; only
  /// the first reason is reported.
  void stop(std::string_view why);
  /// From now on no listener is notified.
  void detach_listener() noexcept { listener_ = nullptr; }
  /// While paused, no further nodes are called: used when the client reads slowly.
  void set_paused(bool paused);

  [[nodiscard]] bool is_over() const noexcept { return done_ == nodes_.size(); }
  [[nodiscard]] const std::vector<std::string>& nodes() const noexcept { return nodes_; }
  /// The nodes without a row.
  [[nodiscard]] std::vector<std::string> unfinished_nodes() const;
  /// The document of the API without id and rows: counts, and what stopped the broadcast.
  [[nodiscard]] Value summary() const;

 private:
  class Call;
  enum class State : std::uint8_t { waiting, running, done };

  void start_calls();
  void schedule_calls();
  [[nodiscard]] std::chrono::nanoseconds time_of_call() const;
  void call(std::size_t at);
  void on_result(std::size_t at, Result<Value> result, std::chrono::nanoseconds duration);
  void record(std::size_t at, BroadcastRow row);
  void finish(std::size_t at, BroadcastRow row);
  void skip_off_nodes();
  void check_stop_rules();
  void cancel_unstarted();

  BroadcastOptions options_;
  const std::vector<std::string> nodes_;
  const BroadcastOrigin caller_;
  RPCMethods& rpc_;
  Executor& loop_;
  BroadcastListener* listener_;
  std::string service_, method_;
  std::vector<State> states_;
  std::vector<std::unique_ptr<Call>> calls_;  // by node; null before the call starts and after it ended
  std::vector<BroadcastRow> off_;
  std::size_t next_ = 0, running_ = 0, done_ = 0, succeeded_ = 0, failed_ = 0;
  std::size_t skipped_ = 0;  // of `failed_`
  std::vector<std::pair<std::string_view, std::size_t>> outcomes_;
  std::string_view stopped_by_;
  std::optional<bool> quorum_reached_;
  Instant started_at_{}, ended_at_{};
  Executor::TimerId total_timer_ = 0, batch_timer_ = 0;
  bool starting_calls_ = false, paused_ = false;
  Revocations::Watch revocation_;
  std::shared_ptr<Broadcast> self_;  // keeps this object alive from start() to the last row
};

/// Chooses nodes from the rows of /cluster/nodes. `self_excluded`: this node was left out, which is the
/// default when no node is selected explicitly. `chance` is the seed for a random order.
struct ChosenNodes {
  std::vector<std::string> ids;
  bool self_excluded = false;
  std::vector<BroadcastRow> off{};  ///< the rows of the chosen nodes that are dead or have left
  std::vector<std::string>
      left{};  ///< machines of the inventory that match, but were not chosen because they have left
};
[[nodiscard]] ChosenNodes choose_nodes(const BroadcastOptions& options, const Value& rows,
                                       const TraceId& chance);

/// The expected outcome of each node, for a dry run. Calls nothing.
[[nodiscard]] std::vector<BroadcastRow> plan_broadcast(const std::vector<std::string>& ids, const Value& rows,
                                                       const CatalogueView& offers, const MethodPath& path);

/// forbidden when `caller` lacks the role for the method, or the method does not allow broadcasts.
[[nodiscard]] Result<void> may_broadcast(const Caller& caller, const OfferedMethod* method);

}  // namespace p2p
