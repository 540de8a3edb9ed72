// Deployer: the administrator of one service. It deploys, rolls back and removes it, follows each rollout as `deploy` does, and
// checks that what was reported is true.
#pragma once

#include "deploy/routes/deployment_responses.hpp"
#include "tests/simulation/services/host.hpp"
#include "tests/simulation/services/reply.hpp"

namespace p2p::sim {

class Deployer {
 public:
  Deployer(World& world, const Workload& its_workload);

  /// Makes a random change, unless one is in progress. A rollout that is in progress is sometimes undone.
  void change_something();
  /// These three need a writer, and that no change is in progress. `update` deploys a new version.
  void update(Behaviour behaviour = Behaviour::good);
  void roll_back();
  void remove();
  /// Deploys a new version of the one copy to that node.
  void move_to(const std::string& node, bool is_exclusive);
  /// From now on, it only deploys a good version where a bad one or none is deployed.
  void wind_down() { is_winding_down_ = true; }
  void tick();

  [[nodiscard]] bool is_idle() const { return !change_ && !is_deployment_due(); }
  [[nodiscard]] bool is_deployed() const { return deployed_.has_value(); }
  /// How the copies differ from the deployment; empty if they do not.
  [[nodiscard]] std::string difference() const;

  const Workload& workload;

 private:
  enum class Kind { deploy, roll_back, remove, look };
  /// Of a version that was deployed while its machines were off.
  enum class Trial { none, may_fail, must_fail };
  struct Change {
    Kind kind = Kind::look;
    Instant began{}, next_look{};
    Version version{};                          // that is deployed
    std::optional<std::string> confirmed_at{};  // Deployment::at, once the writer has accepted the change
    const Machine* writer = nullptr;
  };

  [[nodiscard]] bool is_deployment_due() const;
  [[nodiscard]] bool is_beyond_repair() const;
  Change& begin(Kind kind, const Host& writer, const std::string& what);
  void deploy(const Host& writer, Version version);
  void deploy(const Host& writer, Version version, const Workload& as, const std::string& node);
  [[nodiscard]] DeploymentRequest request_for(const PackedVersion& packed, const Workload& as);
  void take_response(Change& change, const Result<DeploymentPage>& response);
  void follow(Change& change);
  void watch_trial();
  void conclude(const Change& change, const DeploymentPage& page);
  void check_success(const Change& change, const DeploymentPage& page);
  void check_failure(const Change& change, const DeploymentPage& page);

  World& world_;
  Dice& dice_;
  const bool may_use_coordinators_, replaces_unhealthy_;
  std::map<std::string, Version> versions_;  // by package
  std::optional<Version> deployed_;
  bool is_partial_ = false;              // a rollout has stopped halfway
  std::map<std::string, Version> kept_;  // by node: a rollback has reported that it left this version there
  Trial trial_ = Trial::none;
  Instant deploy_at_{}, looked_at_{}, next_trial_look_{};
  std::optional<Change> change_;
  Reply<DeploymentPage> response_, page_;
  bool is_winding_down_ = false;
};

}  // namespace p2p::sim
