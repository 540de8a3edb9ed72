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

#include "deploy/deployment.hpp"
#include "deploy/service_report.hpp"
#include "fleet/broadcast.hpp"

namespace p2p {

/// Whether the node with this row of /cluster/nodes is off, or is a roaming one that has lost its hubs.
[[nodiscard]] inline bool is_away(const Value& row) {
  return is_off(row) || (row["roaming"] == Value(true) && row["status"] != Value("alive"));
}

struct FleetNode {
  /// Whether planned work is going to take the machine down, or may already have (reservations.hpp).
  enum class Claim { none, announced, down };

  std::string id;
  Value row{};                      ///< as in /cluster/nodes
  std::string folder{};             ///< identifies its services folder; empty: not known
  std::vector<Value> neighbours{};  ///< the rows of the other nodes with this folder
  bool is_off = false;              ///< see is_away
  bool is_unsuitable = false;       ///< its version of this program has no deployments
  std::string problem{};            ///< why it cannot store the current table of deployments
  std::map<std::string, ServiceReport, std::less<>> reports{};  ///< the last ones, by service
  Instant heard_at{};                                           ///< when it sent them
  bool is_silent = false;                                       ///< see NodeReports::is_silent
  DrainStage drain = DrainStage::none;
  std::size_t copies = 0;  ///< that it holds, of services with a number of them
  Claim claim = Claim::none;
  std::function<std::size_t(const std::string& service)> count_missing_vars{};

  [[nodiscard]] bool row_has(std::string_view member, std::string_view text) const {
    const Value& value = row[member];
    return value.is_string() && value.as_string() == text;
  }
  [[nodiscard]] bool responds() const { return !is_silent && row_has("status", "alive"); }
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
  /// False for a machine that is off and not in the inventory, such as an ephemeral one.
  [[nodiscard]] bool is_expected() const { return !is_off || row["in_inventory"] != Value(false); }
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
