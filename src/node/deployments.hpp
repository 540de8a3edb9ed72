// Deployments: which version of which service is to run where, on this node and with the others. It
//
//   * keeps this node's services as the table wants them (ServiceKeeper),
//   * takes over newer tables from other nodes, and tells them about its own,
//   * runs the rollouts, if it is the node that does so: in network mode the coordinator, which alone may change the
//     table; in local mode, where all nodes share a state directory, the first coordinator that is alive, or without one
//     the first node.
//
// Threads:  the main loop.
// Lifetime: the loop, the parts and what the hooks use outlive it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/log.hpp"
#include "cluster/cluster_view.hpp"
#include "deploy/deployment_store.hpp"
#include "deploy/fleet.hpp"
#include "deploy/rollout.hpp"
#include "deploy/service_keeper.hpp"
#include "model/revocations.hpp"
#include "node/node_reports.hpp"
#include "service_layer/deployment_view.hpp"

namespace p2p {

class Deployments final : public DeploymentView {
 public:
  struct Hooks {
    std::string node_id;
    std::string folder;  ///< the same on all nodes with this services folder, and on no others
    std::function<ClusterViewPtr()> view;
    std::function<Value(const ClusterMember&)> row_of;  ///< as in /cluster/nodes
    std::function<Value()> rows;                        ///< all of them, also of machines that are off
    NodeReports::Send send;
    std::function<void(std::string tag)> announce;
    /// The hash of the package that the service's folder would make; empty when it cannot be read.
    std::function<void(const std::string& service, std::move_only_function<void(std::string)> done)>
        content_of;
    std::function<void(Value data)> publish;  ///< an event of the topic `services`
    std::function<void(const Deployment& ended)>
        record_end;  ///< in the audit log, by the node that runs the rollout
    /// In network mode: the error on a node that is not the coordinator. Null in local mode.
    std::function<Error()> only_coordinator;
    const Revocations* revocations = nullptr;  ///< of the main loop
  };

  Deployments(Executor& loop, Log& log, DeploymentStore& store, ServiceKeeper& keeper, Hooks hooks);

  /// Once a second.
  void tick();
  void cluster_changed(const ClusterViewPtr& view);
  /// The packages that nodes may need: for joining later, and for a rollback.
  [[nodiscard]] std::vector<std::string> packages() const;
  /// Whether that member of the cluster may download the package.
  [[nodiscard]] bool is_deployed(std::string_view node, std::string_view package) const;

  void read(const std::string& service, Done done) override;
  void deploy(const Value& request, const Caller& by, Done done) override;
  void roll_back(const std::string& service, bool is_dry_run, const Caller& by, Done done) override;
  void remove(const std::string& service, const Caller& by, Done done) override;
  [[nodiscard]] std::vector<std::string> problems() const override;
  [[nodiscard]] std::string_view document() const override { return store_.document(); }
  void report(const std::string& from, std::uint64_t version, const std::string& also, Done done) override;

 private:
  /// The service's next entry in the table; `current` is null when it has none.
  using Plan = std::function<Result<Deployment>(const Deployment* current)>;

  [[nodiscard]] static std::string_view folder_in(const ClusterMember& member);
  [[nodiscard]] Result<void> check_may_change() const;
  /// As ServiceKeeper::report. Of a folder that was put there by hand it also tells the package that it would make.
  void report_one(const std::string& service, std::move_only_function<void(ServiceReport)> done);
  void ask_all(const std::string& also, Job done);
  [[nodiscard]] Result<void> check_canaries_survive(const FleetNodes& nodes) const;
  /// Stores what `plan` makes, unless it is a dry run, and returns its page.
  [[nodiscard]] Result<Value> change(const std::string& service, const FleetNodes& nodes, bool is_dry_run,
                                     const Caller& by, const Plan& plan);
  /// As DeploymentStore::change, for what this node does by itself. A failure is logged once and kept in `stalled_`.
  [[nodiscard]] bool save(const DeploymentStore::Edit& edit);
  /// Reads the table's file if it has changed, and returns whether the table has. Requests begin with this: in local mode
  /// another node may have written the file since the last `tick`.
  bool refresh_table();
  void table_changed(const DeploymentTable& before);
  void keep_services();
  [[nodiscard]] bool is_leading() const;
  void run_rollouts();
  void advance_rollouts();
  [[nodiscard]] NodeProgress progress_of(const std::string& node, const std::string& service) const;
  [[nodiscard]] std::vector<Value> neighbours_of(const ClusterMember& member) const;
  void fetch(const std::string& node, std::uint64_t version);
  /// The versions of the table that other nodes announce.
  [[nodiscard]] std::vector<std::uint64_t> known_versions() const;

  /// All machines with their last reports. `own` takes the place of this node's report about that service.
  [[nodiscard]] FleetNodes fleet(const ServiceReport* own = nullptr) const;

  Executor& loop_;
  Log& log_;
  DeploymentStore& store_;
  ServiceKeeper& keeper_;
  const Hooks hooks_;
  NodeReports reports_;
  std::map<std::string, RolloutWatch> watches_;  // by service
  bool is_asking_ = false, is_fetching_ = false;
  Instant fetch_again_at_{};  // after a failure
  std::string problem_;       // of the table's file, already logged
  std::string stalled_;       // why the last `save` failed
  struct {
    std::uint64_t version = 0;
    std::string why;
  } unstored_;  // a newer table that this node has fetched but could not write
};

}  // namespace p2p
