// DeploymentReader: makes the responses of GET /deployments. It first asks the nodes for their state, unless they have just
// reported it.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. `done` may run inside the call that gets it.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>

#include "deploy/rollouts/rollout_runner.hpp"
#include "deploy/routes/deployment_responses.hpp"

namespace p2p {

class DeploymentReader {
 public:
  using Done = std::move_only_function<void(Result<DeploymentPage>)>;

  DeploymentReader(DeployContext& node, DeploymentStore& table, FleetView& fleet,
                   const RolloutRunner& rollouts)
      : node_(node), table_(table), fleet_(fleet), rollouts_(rollouts) {}

  void list(bool is_brief, std::move_only_function<void(DeploymentList)> done);
  void read(const std::string& service, Done done);
  /// Asks every node again, however recent its report is.
  void read_afresh(const std::string& service, Done done);
  /// By service, what `status` needs to know to suggest commands. It asks no node; `nodes` are the known ones.
  [[nodiscard]] Value outlines(const NodeRows& nodes) const;
  /// How often to read the deployment for a client that follows its rollout.
  [[nodiscard]] std::chrono::milliseconds follow_interval(std::string_view service) const;

 private:
  void read_known(const std::string& service, std::chrono::milliseconds max_age, Done done);

  DeployContext& node_;
  DeploymentStore& table_;
  FleetView& fleet_;
  const RolloutRunner& rollouts_;
};

}  // namespace p2p
