// NodeReports: how deployed services are on the other nodes. Each request
// carries the version of this node's table, so that they take over a newer one.
//
// Threads:  the main loop.
// Lifetime: after its destruction no callback runs.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/executor.hpp"
#include "cluster/peer_http_client.hpp"
#include "deploy/service_report.hpp"

namespace p2p {

class NodeReports {
 public:
  static constexpr std::size_t max_requests = 16;  ///< at a time
  static constexpr std::chrono::seconds timeout{3};

  struct Report {
    Instant at{};        ///< when the node responded last
    std::string folder;  ///< identifies its services folder
    std::map<std::string, ServiceReport, std::less<>> services;
    bool is_unsuitable = false;  ///< its version of this program has no deployments
    std::string problem{};       ///< why it cannot store the table of this node
  };
  using Send = std::function<void(PeerHttpRequest, PeerHttpClient::Done)>;

  NodeReports(const Clock& clock, Send send) : clock_(clock), send_(std::move(send)) {}
  NodeReports(const NodeReports&) = delete;
  NodeReports& operator=(const NodeReports&) = delete;
  ~NodeReports() { *alive_ = false; }

  /// Gets a report from the nodes whose last one is older than `max_age`. `done` runs when each has responded or failed. `also`: a
  /// service that no deployment has.
  void refresh(std::vector<std::string> nodes, std::chrono::milliseconds max_age, std::uint64_t version,
               const std::string& also, Job done);
  /// The last report; null when there is none.
  [[nodiscard]] const Report* find(std::string_view node) const;
  void forget_except(const std::function<bool(std::string_view node)>& is_known);

 private:
  struct Round;
  void ask_next(const std::shared_ptr<Round>& round);
  void take(const std::string& node, const Result<std::string>& response);

  const Clock& clock_;
  const Send send_;
  std::map<std::string, Report, std::less<>> reports_;
  std::uint64_t requests_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
