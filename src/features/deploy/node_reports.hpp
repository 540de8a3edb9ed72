// NodeReports: how deployed services are on the other nodes. Each request
// carries the version of this node's table, so that they take over a newer one.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/executor.hpp"
#include "deploy/service_report.hpp"
#include "fleet/peers.hpp"

namespace p2p {

inline constexpr PeerRoute report_route{
    .verb = "POST", .pattern = "/peer/deployments", .timeout = std::chrono::seconds(3)};

class NodeReports {
 public:
  struct Report {
    Instant at{};        ///< when the node responded last
    std::string folder;  ///< identifies its services folder
    std::map<std::string, ServiceReport, std::less<>> services;
    bool is_unsuitable = false;  ///< its version of this program has no deployments
    std::string problem{};       ///< why it cannot store the table of this node
    DrainStage drain = DrainStage::none;
  };

  explicit NodeReports(Peers& peers) : peers_(peers) {}

  /// Gets a report from the nodes whose last one is older than `max_age`. `done` runs when each has responded or failed. `also`: a
  /// service that no deployment has.
  void refresh(std::vector<std::string> nodes, std::chrono::milliseconds max_age, std::uint64_t version,
               const std::string& also, Job done);
  /// The last report; null when there is none.
  [[nodiscard]] const Report* find(std::string_view node) const;
  /// Whether the last request failed and no report is recent. Gossip may still find such a node alive.
  [[nodiscard]] bool is_silent(const std::string& node) const;
  void forget_except(const std::function<bool(std::string_view node)>& is_known);

 private:
  void take(const std::string& node, const Result<Value>& document);

  Peers& peers_;
  std::map<std::string, Report, std::less<>> reports_;
  std::set<std::string> failed_;
};

}  // namespace p2p
