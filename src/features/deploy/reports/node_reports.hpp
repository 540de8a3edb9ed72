// NodeReports: the state of deployed services on the other nodes. Each request
// carries the version of this node's table, so that they take over a newer one. A coordinator that does not reach a
// node asks it through another coordinator, from which the node then fetches the table.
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

#include "base/threads/executor.hpp"
#include "deploy/reports/service_report.hpp"
#include "fleet/leadership.hpp"

namespace p2p {

inline constexpr PeerRoute report_route{.verb = "POST",
                                        .pattern = "/peer/deployments",
                                        .timeout = std::chrono::seconds(3),
                                        .keeps_connection = true};

class NodeReports {
 public:
  struct Report {
    Instant at{};        ///< when the node responded last
    std::string folder;  ///< identifies its services folder
    std::map<std::string, ServiceReport, std::less<>> services;
    bool is_unsuitable = false;  ///< its version of this program has no deployments
    std::string problem{};       ///< why it cannot store the table of this node
    DrainStage drain = DrainStage::none;
    std::map<std::string, std::string> stale_proxies{};  ///< as in ProgramListings
    bool lacks_accounts = false;      ///< it has no launcher, so its services share the node's account
    std::uint64_t asked_version = 0;  ///< of this node's table in the request; `problem` is about that one
    std::map<std::string, bool, std::less<>> found_files{};  ///< as in DataWatch
  };

  NodeReports(Peers& peers, const Leadership& leadership);

  /// Gets a report from the nodes whose last one is older than `max_age`. `done` runs when each has responded or failed. `also`: a
  /// service that no deployment has. `data`: the service at whose data folder they look first, as for DataWatch::refresh.
  void refresh(std::vector<std::string> nodes, std::chrono::milliseconds max_age, std::uint64_t version,
               const std::string& also, Job done, std::string_view data = {});
  /// The last report; null when there is none.
  [[nodiscard]] const Report* find(std::string_view node) const;
  [[nodiscard]] bool has_responded(const std::string& node) const {
    return !failed_.contains(node);
  }  ///< to the last request
  /// Whether the last request failed and no report is recent. Gossip may still find such a node alive.
  [[nodiscard]] bool is_silent(const std::string& node) const;
  /// Keeps recent reports, since a node behind a hub may be known only to the other coordinators.
  void forget_except(const std::function<bool(std::string_view node)>& is_known);

 private:
  struct Poll;
  using PollPtr = std::shared_ptr<Poll>;

  void ask_directly(const PollPtr& poll);
  void ask_through_coordinator(const PollPtr& poll);
  void on_response(Poll& poll, const Result<Value>& response);
  void take(const std::string& node, std::uint64_t asked_version, const Result<Value>& document);

  Peers& peers_;
  const Leadership& leadership_;
  std::map<std::string, Report, std::less<>> reports_;
  std::set<std::string> failed_;
  std::map<std::string, std::size_t> failed_relays_;  // by node; selects the coordinator to ask
};

}  // namespace p2p
