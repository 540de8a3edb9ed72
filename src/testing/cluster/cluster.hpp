// Cluster: machines that run real features on simulated time, with a simulated network, disk and etcd. All of it happens on one
// thread and follows from one seed (docs/adr/0076-features-run-on-simulated-time.md).
//
//   Cluster cluster(seed, history, {.workers = 2}, [](Node& node) { ... install features ... });
//   cluster.advance(10s);
//   cluster.cut_power(*cluster.writer());
//
// It begins with one coordinator. Call its functions between two calls of `advance`, or from a job of `world`, never from a job
// of a node. Those that wait for something advance the time themselves, so a job cannot call them.
#pragma once

#include <functional>
#include <list>
#include <set>
#include <string>
#include <vector>

#include "pki/cluster_ca.hpp"
#include "testing/cluster/history.hpp"
#include "testing/cluster/node.hpp"
#include "testing/cluster/sim_etcd.hpp"

namespace p2p::sim {

inline constexpr std::string_view simulated_cluster_id = "0123456789abcdef0123456789abcdef";

class Cluster {
 public:
  struct Options {
    std::size_t workers = 2;
    /// False: as after an upgrade that can still be rolled back, so stores remain documents.
    bool permits_databases = true;
  };
  /// Runs at each start of a node.
  using Install = std::function<void(Node& node)>;

  Cluster(std::uint64_t seed, History& its_history, Options options, Install install);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;
  ~Cluster();

  // ---------------------------------------------------------------- time

  void advance(std::chrono::nanoseconds duration);
  /// Looks at the condition ten times a second. False if it has not held within `longest`.
  [[nodiscard]] bool advance_until(const std::function<bool()>& condition, std::chrono::nanoseconds longest);

  // ---------------------------------------------------------------- machines

  [[nodiscard]] Machine& machine(std::string_view id) const;
  [[nodiscard]] const std::vector<Machine*>& members() const { return members_; }
  [[nodiscard]] std::vector<Machine*> coordinators() const;
  /// The running node that takes itself for the writer and has the newest roster; null if there is none.
  [[nodiscard]] Machine* writer() const;

  /// Does nothing if its node runs.
  void start(Machine& machine);
  /// Begins to stop its node in good order; `machine.node` is null once that has ended.
  void stop(Machine& machine);
  /// As SIGKILL does: the disk keeps what was written.
  void crash(Machine& machine);
  /// The disk keeps only what was synced, and no connection is closed.
  void cut_power(Machine& machine);
  void freeze(Machine& machine, std::chrono::nanoseconds duration);

  // ---------------------------------------------------------------- the network

  void cut(const Machine& one, const Machine& other);
  void isolate(const Machine& machine);
  [[nodiscard]] bool is_cut(const Machine& one, const Machine& other) const;
  /// While they are on, a few messages are late, and a few transactions of etcd have an unknown outcome.
  void set_random_faults(bool are_on) { etcd.has_faults = are_on; }
  [[nodiscard]] bool has_random_faults() const { return etcd.has_faults; }
  void repair_network();
  /// Repairs the network, and starts all members.
  void heal();

  // ---------------------------------------------------------------- what administrators do

  /// The state directory, as `p2p_admin backup` saves it.
  [[nodiscard]] static Disk::Image backup(const Machine& machine);
  /// Replaces the state directory, and leaves the node stopped.
  void restore(Machine& machine, const Disk::Image& backup);
  /// A new machine becomes the second or third coordinator. False if the writer refuses. With the third, it waits until they use etcd.
  [[nodiscard]] bool add_coordinator();
  /// Removes one that is not the writer, and erases its disk. It waits for up to a minute; false if the writer still refuses.
  [[nodiscard]] bool remove_coordinator(Machine& machine);
  /// `coordinators recover` on a running coordinator. All others are lost.
  void recover(Machine& survivor);
  /// All coordinators are lost without a backup, and a new machine founds a cluster. The workers stop until they `join` it.
  void found_anew();
  /// `setup worker` with a token of the new cluster. The worker keeps all but its state directory, and starts.
  void join(Machine& worker);
  /// `upgrade finish`.
  void permit_databases();

  // ---------------------------------------------------------------- for nodes

  [[nodiscard]] const ClusterCa& ca() const { return ca_; }
  [[nodiscard]] bool permits_databases(const std::string& id) const;
  [[nodiscard]] std::uint64_t next_roster_version() { return ++roster_version_; }

  History& history;
  Dice dice;
  /// For what belongs to no node: messages on their way, and the simulation's own timers.
  SimLoop world{history.clock, dice};
  SimEtcd etcd;

 private:
  Machine& add_machine(bool is_coordinator, const Roster& roster);
  void admit(Machine& machine, const Roster& roster);
  void retire(Machine& machine);
  void end_node(Machine& machine, const Disk::Image& left);
  [[nodiscard]] SimLoop& next_loop();
  [[nodiscard]] bool try_removal(const Machine& machine);

  Options options_;
  const Install install_;
  const ClusterCa ca_;
  std::vector<std::unique_ptr<Machine>> machines_;  // also those that have been removed
  std::vector<Machine*> members_;
  std::set<std::pair<std::string, std::string>> cuts_;
  std::uint64_t roster_version_ = 0;
};

}  // namespace p2p::sim
