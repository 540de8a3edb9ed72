// The requests that make the cluster's deployments match [deployments], and the reverse: that section for the cluster.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <set>

#include "cli/commands/apply/deployment_entries.hpp"
#include "cli/commands/apply/plan.hpp"

namespace p2p {

struct KnownDeployments {
  using Ids = std::set<std::string, std::less<>>;

  std::map<std::string, Value> pages{};             ///< of GET /deployments?brief=1
  std::vector<std::string> order{};                 ///< the oldest first
  std::map<std::string, std::string> skipped{};     ///< why this release cannot read them
  std::map<std::vector<std::string>, Ids> facts{};  ///< the machines that meet each `where` of the file
  std::map<std::string, Result<Value>> previews{};  ///< the responses to `deployment_preview_body`
  std::map<std::string, Risks> risks{};             ///< that these had to accept

  /// Null if the service is unknown.
  [[nodiscard]] const Value& page(const std::string& service) const;
  [[nodiscard]] bool has_other_definition(const DeploymentEntry& entry) const;
};

/// The dry run that tells what the node would do with the entry once the machines have the file's labels. Null if none is needed.
[[nodiscard]] Value deployment_preview_body(const DeploymentEntry& entry, const KnownDeployments& known,
                                            const PlanInput& input);

[[nodiscard]] Result<void> plan_deployment_steps(const std::vector<DeploymentEntry>& entries,
                                                 const KnownDeployments& known, const PlanInput& input,
                                                 ApplyPlan& plan);

[[nodiscard]] std::string deployments_toml(const KnownDeployments& known, const ClusterModel& now,
                                           ApplyPlan& gaps);

}  // namespace p2p
