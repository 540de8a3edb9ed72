// DeploymentStore: this node's replica of the table of deployments. It reads and writes the file, exchanges the table with
// other nodes, and gives each new placement an epoch. Every change of the table goes through `commit` or `save`.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/files/write_queue.hpp"
#include "deploy/deploy_context.hpp"
#include "deploy/rollouts/failover_watch.hpp"
#include "deploy/table/deployment.hpp"
#include "fleet/replicated_table.hpp"
#include "fleet/table_file.hpp"

namespace p2p {

class DeploymentStore {
 public:
  using Edit = TableFile<DeploymentTable>::Edit;
  using Changed = std::function<void(const DeploymentTable& before)>;

  explicit DeploymentStore(DeployContext& node);
  /// Registers the table with the coordinators' store. From then on, `changed` runs after each change of the table.
  void start(Changed changed);

  /// Call it once a second, after `refresh`.
  void tick() { table_.tick(); }
  void cluster_changed(const ClusterView& view) { table_.cluster_changed(view); }
  /// Fetches the table of `node`, which has said that it has `version`, unless this node's is as new.
  void catch_up(const std::string& node, std::uint64_t version) { table_.catch_up(node, version); }
  void on_notice(const PeerCall& call, NodeDone reply) { table_.on_notice(call, std::move(reply)); }

  [[nodiscard]] const DeploymentTable& snapshot() const { return store_.table(); }
  /// Reads the table's file if it has changed, and returns whether the table has. Requests begin with this: in local mode
  /// another node may have written the file since the last tick.
  bool refresh();
  /// Identifies the services folder. It is the same on all nodes that share this folder, and differs on all others.
  [[nodiscard]] const std::string& folder() const noexcept { return folder_; }

  /// Writes the next version, and waits for the disk.
  [[nodiscard]] Result<void> commit(const Edit& edit) { return table_.commit(with_epochs(edit)); }
  /// As `commit`, without waiting; `then` runs after a success. A failure is logged once, and shown by `stalled`.
  void save(const Edit& edit, Job then = [] {});
  [[nodiscard]] WriteQueue& writes() { return store_.writes(); }

  /// Raises the state format before the first deployment with copies is stored.
  [[nodiscard]] Result<void> raise_format();
  /// Call it once a second. Raises the state format as far as the table requires, and drops failover times that have lapsed.
  void maintain();
  /// Call it once a second on the leader, if a deployment has copies. Repairs what a recovery or a downgrade has lost.
  void repair();
  /// Whether this node has seen a higher epoch than the table has. The next change then renews all epochs.
  [[nodiscard]] bool has_outdated_epochs() const { return snapshot().last_epoch < highest_epoch_; }

  /// Why rollouts cannot store their progress; empty if they can. The next change of the table clears it.
  [[nodiscard]] const std::string& stalled() const noexcept { return stalled_; }
  void set_stalled(std::string why) { stalled_ = std::move(why); }
  [[nodiscard]] bool is_file_unreadable() const noexcept { return !problem_.empty(); }
  /// Why this node could not write a newer table that it has fetched; empty if there is no such table.
  [[nodiscard]] std::string unstored_problem() const;
  [[nodiscard]] std::uint64_t unstored_version() const { return table_.unstored().version; }
  /// Adds the rows that this release cannot read, and the failures to write.
  void add_problems(std::vector<FeatureProblem>& all) const;

 private:
  void share_table();
  void table_changed();
  /// Extends `edit`, so that it also assigns epochs to new placements, keeps failover times that it shortens, and records
  /// the outcomes of rollouts.
  [[nodiscard]] Edit with_epochs(Edit edit);
  /// Returns whether the table has an earlier failover time that it no longer needs.
  bool watch_failovers();
  void renew_epochs_after_recovery();

  DeployContext& node_;
  const std::string folder_;
  TableFile<DeploymentTable> store_;
  ReplicatedTable<TableFile<DeploymentTable>> table_;
  WriteQueue format_writes_{&node_.loop};
  Changed changed_;
  DeploymentTable applied_;  // as of the last `table_changed`
  FailoverWatch failovers_;
  std::string failover_term_;
  std::uint64_t highest_epoch_ = 0;  // of all tables since the start
  bool has_raised_format_ = false, has_failover_format_ = false, was_shared_ = false;
  std::string problem_;  // why the table's file cannot be read; already logged
  std::string stalled_;
};

}  // namespace p2p
