// Machine and Node: a simulated machine, and the process that runs on it. A Node has the real Peers, Leadership and, on a
// coordinator, EtcdStore. The simulation installs the features that it wants:
//
//   auto& context = node.keep<LeasesContext>(node.context, ...);
//   node.add(install_leases(context).value());
//
// Lifetime: a crash destroys the Node, and with it all that it keeps. Refer to the Machine instead.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "audit/node_audit.hpp"
#include "etcd/etcd_store.hpp"
#include "feature/feature.hpp"
#include "registry/rpc_methods.hpp"
#include "testing/cluster/disk.hpp"
#include "testing/cluster/gossip.hpp"
#include "testing/cluster/requests.hpp"
#include "testing/cluster/roster.hpp"
#include "testing/cluster/sim_loop.hpp"

namespace p2p::sim {

class Cluster;
class Node;

struct Machine {
  Machine(std::string name, bool can_coordinate);
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;
  ~Machine();

  [[nodiscard]] std::filesystem::path state_path() const { return disk.path() / "state"; }
  /// Whether a node runs on it, and is not frozen.
  [[nodiscard]] bool responds() const;

  const std::string id;
  const bool is_coordinator;
  Disk disk;
  Roster roster;
  Labels labels;
  bool is_member = false;  ///< of the cluster
  bool has_power = true;
  bool has_left = false;  ///< its last node has stopped in good order
  std::uint64_t starts = 0;
  std::unique_ptr<Node> node;  ///< null while none runs
};

class Node {
 public:
  using RosterEdit = std::function<void(Roster&)>;

  Node(Cluster& its_cluster, Machine& its_machine);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;
  ~Node();

  /// Creates an object that lives as long as this process. They are destroyed in reverse order, with the features.
  template <class T, class... Arguments>
  T& keep(Arguments&&... arguments) {
    auto object = std::make_shared<T>(std::forward<Arguments>(arguments)...);
    kept_.push_back(object);
    return *object;
  }
  /// The node calls its `tick`, `cluster_changed`, `begin_stop` and `finish`.
  void add(std::unique_ptr<Feature> feature);
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

  /// After the installation.
  void start();
  /// Stops in good order. `done` runs on this node's loop.
  void stop(Job done);
  void cluster_changed(std::span<const std::string> events);

  /// On the writer.
  [[nodiscard]] Result<void> commit_roster(const RosterEdit& edit);
  /// Takes it if it is newer.
  void adopt_roster(const Roster& roster);

  Cluster& cluster;
  Machine& machine;
  SimLoop loop;
  Gossip gossip{*this};
  Requests requests{*this};
  /// The path of calls, for services and for the rights of callers. No call leaves the node.
  MethodRegistry methods;
  CallStatsTable call_stats;
  CallRunner runner{methods, loop, call_stats.loop(0), nullptr, machine.id};
  RPCMethods rpc{runner, nullptr, {}};
  /// The step of `stop` between `begin_stop` and `finish`.
  std::function<void(Job done)> stop_services = [](Job done) { done(); };

 private:
  void use_roster();
  [[nodiscard]] Result<void> begin_writing();
  void open_shared_store();
  void tick();
  void finish_from(std::size_t index, Job done);

  const std::unique_ptr<Log> log_;
  const StateDir state_;
  const NodeFacts facts_;
  Peers peers_;
  Leadership leadership_{peers_};
  std::optional<EtcdStore> etcd_;
  std::unique_ptr<AuditLog> audit_log_;
  NodeAudit audit_;
  ApiSettings api_;
  bool is_stopping_ = false;
  std::vector<std::shared_ptr<void>> kept_;
  std::vector<Feature*> features_;

 public:
  /// Its audit log has been stopped, since that needs a thread: records are dropped, and audited routes refuse.
  const ClusterContext context;
};

}  // namespace p2p::sim
