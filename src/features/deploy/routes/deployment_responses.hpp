// The responses of the routes /deployments, which deployment_page.hpp makes.
#pragma once

#include "deploy/routes/deployment_request.hpp"
#include "deploy/table/recent_deployments.hpp"
#include "model/differences.hpp"
#include "model/fact_remarks.hpp"

namespace p2p {

struct RolloutPage {
  Rollout rollout{};
  std::optional<std::string> error{}, stalled{};

  [[nodiscard]] std::size_t total_count() const { return rollout.nodes.size(); }
  [[nodiscard]] std::size_t failed_count() const { return rollout.count(RolloutNode::Outcome::failed); }
  static const DocumentType document;
};

struct DeployedNode {
  std::string node_id{};
  std::optional<std::string> wanted{}, running{};
  std::string state{};
  std::optional<std::string> error{};
  bool is_pending = false, is_ready = false;
  std::optional<std::string> edits{}, unready_reason{}, why_shared{}, late_traffic{}, killed{};
  bool is_silent = false;
  std::optional<std::uint64_t> epoch{};
  std::optional<std::size_t> step{};  ///< none: it has no part in the rollout
  std::optional<std::string> before{}, rollout_error{}, output{};
  static const DocumentType document;
};

struct DeployedCopies {
  WantedCopies wanted{};
  std::size_t running = 0, ready = 0;
  DeployedSelector select{};
  std::chrono::milliseconds replace_after{}, replace_unhealthy{};
  bool is_exclusive = false;
  std::optional<std::chrono::milliseconds> failover{};
  std::optional<std::string> shortfall{};
  static const DocumentType document;
};

/// A variable that the deployed version reads, and the selected nodes on which it has no value for the service.
struct MissingVariable {
  std::string name{};
  std::vector<std::string> nodes{};

  [[nodiscard]] std::string warning(const std::string& service) const;
  static const DocumentType document;
};

struct DeploymentPage {
  std::string service{};
  std::optional<std::string> package{}, previous{};
  std::vector<std::string> versions{};
  DeployedSelector select{};
  std::optional<DeployedCopies> copies{};
  std::vector<std::string> labels{}, uncovered{};
  Deployment::Canaries canaries{};
  bool can_roll_back = false;
  std::string by{}, at{};
  RolloutPage rollout{};
  std::optional<ReleaseRun> release{};
  std::vector<DeployedNode> nodes{};
  std::vector<std::string> data_nodes{};
  std::vector<std::string> proxy_problems{};
  std::vector<std::string> unmet{}, harm{};  ///< see unmet_requests.hpp
  Value definition{};
  std::string digest{};
  std::optional<std::vector<RecentDeployment>> recent{};  ///< not in a list
  bool is_recent_cut = false;
  // Only in the response to a change.
  bool is_dry_run = false;
  std::optional<std::vector<std::string>> warnings{};
  std::vector<std::string> notes{}, rules{};
  std::vector<MissingVariable> missing_vars{};
  Preview preview{};          ///< of a dry run; the route adds it
  FactRemarks facts{};        ///< for the schema; the HTTP layer adds them
  Differences differences{};  ///< for the audit record
  static const DocumentType document;
};

struct DeploymentList {
  std::vector<DeploymentPage> deployments{};
  std::map<std::string, std::string> skipped{};

  [[nodiscard]] std::size_t total() const { return deployments.size(); }
  static const DocumentType document;
};

}  // namespace p2p
