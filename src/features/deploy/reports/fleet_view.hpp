// FleetView: all machines as plans, placement and pages see them. It combines gossip and the inventory with what each node
// has last reported about its deployed services, and asks the nodes for new reports.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. `done` may run inside the call that gets it.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "deploy/data/data_watch.hpp"
#include "deploy/machine/service_keeper.hpp"
#include "deploy/reports/node_reports.hpp"
#include "deploy/table/deployment_store.hpp"
#include "deploy/table/fleet.hpp"

namespace p2p {

class FleetView {
 public:
  /// `own_drain` tells how far the drain of this node is.
  FleetView(DeployContext& node, DeploymentStore& table, const ServiceKeeper& keeper, DataWatch& data,
            std::function<DrainStage()> own_drain)
      : node_(node),
        table_(table),
        keeper_(keeper),
        data_(data),
        own_drain_(std::move(own_drain)),
        reports_(node.peers, node.leadership) {}

  void cluster_changed(const ClusterView& view);

  /// All machines with their last reports. `own` takes the place of this node's report about that service.
  [[nodiscard]] FleetNodes nodes(const ServiceReport* own = nullptr) const;
  /// The same with the reports about one service, so that the cost does not grow with the number of deployments.
  [[nodiscard]] FleetNodes nodes_for(const std::string& service) const { return nodes_reporting({service}); }
  /// Null if the node has not reported.
  [[nodiscard]] const NodeReports::Report* last_report(std::string_view node) const {
    return reports_.find(node);
  }
  /// The other nodes that share the member's services folder.
  [[nodiscard]] NodeRows neighbours_of(const ClusterMember& member) const;

  /// The other nodes that are expected to respond.
  [[nodiscard]] std::vector<std::string> nodes_to_ask() const;
  /// Asks those of `ids` whose last report is older than `max_age`.
  void refresh(std::vector<std::string> ids, std::chrono::milliseconds max_age, Job done);
  /// For a plan: asks `ids`, which first look at their data folders, as this node does.
  void survey(std::vector<std::string> ids, Job done);
  /// Asks all `nodes_to_ask`. They also report on the service `also`, which need not be deployed, and first look at the
  /// data folder of the service `data`.
  void ask_all(const std::string& also, Job done, const std::string& data = {});
  /// Asks each of `ids` for a report, unless an earlier poll of that node is still in flight.
  void poll(const std::set<std::string>& ids, Job done);
  /// Whether the node is known to have no launcher.
  [[nodiscard]] bool lacks_accounts(const std::string& id) const;

 private:
  [[nodiscard]] FleetNodes nodes_reporting(const std::optional<std::string>& only,
                                           const ServiceReport* own = nullptr) const;

  DeployContext& node_;
  DeploymentStore& table_;
  const ServiceKeeper& keeper_;
  DataWatch& data_;
  const std::function<DrainStage()> own_drain_;
  NodeReports reports_;
  std::set<std::string> polled_;  // the nodes whose report `poll` awaits
};

}  // namespace p2p
