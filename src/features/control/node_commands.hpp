// NodeCommands: an operator's commands for nodes: drain, resume and forget. They run on this node or are
// forwarded to the node concerned. Callers can wait until no call runs on this node, until the other node has
// responded, and until gossip shows the change here.
//
//   commands.run("web-1", {.command = NodeCommand::drain, .wait = 10s, .by = caller}, done);
//
// A resume ends a waiting drain early, with the node's row as it is then. stop() ends all waiting, so that it
// does not delay the end of the node.
//
// The number of running calls is polled every 20 ms while someone waits for it: a notification at the end of
// each call would slow down every call.
//
// Threads:  the main loop.
// Lifetime: the loop and everything that the functions of Node use outlive it.
// Does not: write the audit log (its routes do), retry when another node does not respond.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/result.hpp"
#include "base/threads/executor.hpp"
#include "feature/node_drain.hpp"
#include "fleet/peers.hpp"
#include "model/differences.hpp"
#include "service_layer/node_detail.hpp"

namespace p2p {

/// What an operator can do to a node: let it refuse new calls from outside, or let it accept them again.
enum class NodeCommand : std::uint8_t { drain, resume };

struct NodeCommandRequest {
  NodeCommand command = NodeCommand::drain;
  std::chrono::milliseconds wait{0};  ///< how long to wait at most until no call runs there
  CallerPtr by{};
  Acceptance accept{};  ///< of a drain
  bool is_dry_run = false;
};

inline constexpr PeerRoute drain_route{.verb = "POST", .pattern = "/peer/drain", .scope = "admin:nodes"};

class NodeCommands {
 public:
  using Done = std::move_only_function<void(Result<Value>)>;
  using Forgotten = std::move_only_function<void(Result<void>)>;

  /// This node, as far as the commands need it.
  struct Node {
    std::function<NodeDetail()> row;                      ///< this node's row of /cluster/nodes
    std::function<NodeRow(const ClusterMember&)> row_of;  ///< the row of any member
    std::function<std::uint64_t()> running;               ///< number of running calls
    std::function<void(const Acceptance&)> drain;  ///< starts a lasting drain, or joins the present one
    std::function<Result<void>()> resume;
    std::function<void(std::string, Forgotten)> forget;  ///< through gossip
    /// A machine that has this name without being listed, because it has not come online. May be empty.
    std::function<std::optional<ClusterMember>(const std::string&)> unlisted = {};
    std::function<bool()> is_moving = [] { return false; };  ///< whether copies are still leaving this node
    /// As in NodeDrain.
    std::function<NodeDrain::DrainStatus()> drain_status = [] { return NodeDrain::DrainStatus(); };
    std::function<void(std::move_only_function<void(const Availability&)>)> survey = [](auto done) {
      done({});
    };
    /// By the last reports, without asking any node.
    std::function<Availability()> known_copies = [] { return Availability(); };
    /// What `forget` requires besides that the machine is off.
    std::function<Result<void>(const std::string&)> check_forget = [](const std::string&) {
      return Result<void>();
    };
  };

  NodeCommands(Peers& peers, Node node) : loop_(peers.loop()), peers_(peers), node_(std::move(node)) {}
  NodeCommands(const NodeCommands&) = delete;
  NodeCommands& operator=(const NodeCommands&) = delete;
  ~NodeCommands();

  /// `done` gets the node's row with `running_calls`, perhaps inside this call, or an error: node_not_found; conflict when
  /// the node is stopping, or for an outage that is not accepted; or why it cannot be reached.
  void run(const std::string& id, const NodeCommandRequest& request, Done done);
  /// Deletes the record of a node that is dead or has left; conflict for any other.
  void forget(const std::string& id, std::move_only_function<void(Result<NodeDetail>)> done,
              const Preview& preview = {});
  /// Called when gossip reports changes.
  void cluster_changed(const ClusterViewPtr& view);
  /// Ends all waiting: local commands with the node's row, forwarded ones with `unavailable`. Later commands
  /// are refused.
  void stop();

 private:
  struct IdleWaiter {
    Instant until, until_answered;  // even without a wait, the writer's first response is awaited
    Done done;
  };
  struct GossipWaiter {
    std::string id;
    bool drained;
    Value row;
    Done done;
    Executor::TimerId timer;
  };
  struct ForwardedCommand {
    std::string id;
    Done done;
  };

  void run_here(const NodeCommandRequest& request, Done done);
  void drain_here(const NodeCommandRequest& request, Done done);
  void begin_drain(const NodeCommandRequest& request, Done done);
  void drain_with_forecast(const ClusterMember& member, const NodeCommandRequest& request, Done done);
  [[nodiscard]] Result<Value> preview_resume(const ClusterMember& member) const;
  void forward(const std::string& id, const NodeCommandRequest& request, Done done);
  [[nodiscard]] Result<void> check_target(const std::string& id, const ClusterMember* member) const;
  void on_response(std::uint64_t number, bool drain, Result<Value> response);
  void wait_for_gossip(GossipWaiter wait);
  void stop_waiting(std::uint64_t number);
  void check_idle();
  void finish_idle(const std::function<bool(const IdleWaiter&)>& ends);
  [[nodiscard]] bool is_over(const IdleWaiter& wait) const;
  [[nodiscard]] Result<Value> own_outcome();

  Executor& loop_;
  Peers& peers_;
  const Node node_;
  std::list<IdleWaiter> idle_waiters_;  // wait until no call runs on this node
  Executor::TimerId idle_timer_ = 0;
  std::map<std::uint64_t, ForwardedCommand> forwarded_;   // sent to another node that has not responded yet
  std::map<std::uint64_t, GossipWaiter> gossip_waiters_;  // done on another node, but not visible here yet
  std::uint64_t next_id_ = 1;
  Instant asked_at_{};  // to drain this node
  std::uint64_t resumes_ = 0;
  bool stopped_ = false;
};

}  // namespace p2p
