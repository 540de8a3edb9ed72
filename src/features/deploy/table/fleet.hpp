// FleetNode: a machine as plans and pages of deployments see it, whether it is on or off.
//
// Only values.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "deploy/reports/service_report.hpp"
#include "deploy/table/deployment.hpp"
#include "fleet/broadcast.hpp"

namespace p2p {

/// Whether the node with this row of /cluster/nodes is off, or is a roaming one that has lost its hubs.
[[nodiscard]] inline bool is_away(const NodeRow& row) {
  return row.is_off() || (row.is_roaming && row.status != "alive");
}

struct FleetNode {
  /// Whether planned work is going to take the machine down, or may already have (reservations.hpp).
  enum class Claim { none, announced, down };

  std::string id;
  NodeRow row{};               ///< without an id if the machine is no longer known
  std::string folder{};        ///< identifies its services folder; empty: not known
  NodeRows neighbours{};       ///< the rows of the other nodes with this folder
  bool is_off = false;         ///< see is_away
  bool is_unsuitable = false;  ///< its version of this program has no deployments
  std::string problem{};       ///< why it cannot store the current table of deployments
  std::map<std::string, ServiceReport, std::less<>> reports{};  ///< the last ones, by service
  Instant heard_at{};                                           ///< when it sent them
  bool is_silent = false;                                       ///< see NodeReports::is_silent
  DrainStage drain = DrainStage::none;
  bool lacks_accounts = false;  ///< as in NodeReports::Report
  std::size_t copies = 0;       ///< that it holds, of services with a number of them
  Claim claim = Claim::none;
  std::function<std::size_t(const std::string& service)> count_missing_vars{};
  std::map<std::string, std::string> stale_proxies{};      ///< as in ProgramListings
  std::map<std::string, bool, std::less<>> found_files{};  ///< as in DataWatch

  [[nodiscard]] bool responds() const { return !is_silent && row.status == "alive"; }
  [[nodiscard]] bool has_ready(std::string_view service) const {
    const ServiceReport* const known = report(service);
    return known != nullptr && known->readiness() == Readiness::ready && !is_off && !is_silent;
  }
  [[nodiscard]] const ServiceReport* report(std::string_view service) const {
    const auto found = reports.find(service);
    return found == reports.end() ? nullptr : &found->second;
  }
  /// The deployed package that it reported last; empty: none.
  [[nodiscard]] std::string installed(std::string_view service) const {
    const ServiceReport* const known = report(service);
    return known != nullptr && !known->is_by_hand ? known->package : "";
  }
  /// By its last report if it responds, and otherwise by the table.
  [[nodiscard]] bool has_data(const Deployment& deployment) const {
    const ServiceReport* const known = report(deployment.service);
    const std::optional<bool> reported = known == nullptr ? std::nullopt : known->has_data;
    if (reported && !is_off && !is_silent) return *reported;
    return reported.value_or(false) || deployment.had_data_on(id);
  }
  [[nodiscard]] bool pins(const Deployment& deployment) const {
    return deployment.is_pinned_on(id, has_data(deployment));
  }
  /// Whether the service's data folder had files when it last looked, even if it holds no copy. None if that is not known.
  [[nodiscard]] std::optional<bool> has_files(std::string_view service) const {
    if (const ServiceReport* const known = report(service); known != nullptr && known->has_data)
      return known->has_data;
    const auto found = found_files.find(service);
    return found == found_files.end() ? std::nullopt : std::optional(found->second);
  }
  /// False for a machine that is off and not in the inventory, such as an ephemeral one.
  [[nodiscard]] bool is_expected() const { return !is_off || row.in_inventory; }
  [[nodiscard]] Wanted wanted(const Deployment& deployment) const {
    return wanted_on(deployment, row, neighbours);
  }
};

/// Sorted by id.
using FleetNodes = std::vector<FleetNode>;

[[nodiscard]] inline const FleetNode* find_node(const FleetNodes& fleet, std::string_view id) {
  const auto found = std::ranges::lower_bound(fleet, id, std::less<>(), &FleetNode::id);
  return found != fleet.end() && found->id == id ? &*found : nullptr;
}

}  // namespace p2p
