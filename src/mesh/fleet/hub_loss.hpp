// HubLoss: which machines lose their way into the cluster when some nodes stop being hubs. Everything that removes or
// replaces a node asks here. No I/O.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "auth/access_table.hpp"
#include "cluster/cluster_view.hpp"
#include "model/risk.hpp"

namespace p2p {

struct HubLoss {
  std::vector<std::string> hubs;      ///< those of the nodes that are hubs
  std::vector<std::string> stranded;  ///< machines that have no other hub
  /// Machines that are not connected now, so it is unknown whether they can reach a remaining hub.
  std::vector<std::string> disconnected;

  /// `machines` includes those that are off.
  [[nodiscard]] static HubLoss of(const std::set<std::string>& nodes, const AccessTable& table,
                                  const ClusterView& machines);

  /// "dmz1 is the only hub of edge1, edge2"; empty without `hubs`.
  [[nodiscard]] std::string text() const;
  /// cluster:HUB for each hub, if machines have no other one, or may have none.
  [[nodiscard]] Risks risks() const;
  /// Adds the member `hub_loss` if there are `hubs`.
  void add_to(Value& response) const;
  /// For the member `hub_loss` of a document.
  [[nodiscard]] std::optional<HubLoss> if_any() const {
    return hubs.empty() ? std::nullopt : std::optional(*this);
  }

  static const DocumentType document;
};

/// The first twenty names, and how many more there are.
[[nodiscard]] std::string machine_names_text(const std::vector<std::string>& names);

}  // namespace p2p
