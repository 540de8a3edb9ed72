// RolloutRunner: drives the running rollouts on the leader. It asks the nodes of the current step for their reports, lets
// RolloutWatch decide, and saves the result. It does the same for versions on trial, with TrialWatch,
// and for release commands, with ReleaseWatch.
// On every node, it also applies the table more often while a program is rolled out.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "deploy/machine/local_services.hpp"
#include "deploy/releases/release_watch.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "deploy/rollouts/trial_watch.hpp"
#include "feature/placements.hpp"

namespace p2p {

class RolloutRunner {
 public:
  static constexpr std::chrono::milliseconds close_interval{100};

  RolloutRunner(DeployContext& node, DeploymentStore& table, FleetView& fleet, const ServiceKeeper& keeper,
                const Placements& placements, LocalServices& local)
      : node_(node), table_(table), fleet_(fleet), keeper_(keeper), placements_(placements), local_(local) {}

  /// Call it once a second.
  void tick();
  /// Call it after each change of the table. Starts a timer if a rollout is to be followed closely.
  void follow_closely();
  /// Whether the service's rollouts are checked every `close_interval`, as those of programs are in a small cluster.
  [[nodiscard]] bool is_followed_closely(std::string_view service) const;

 private:
  /// A report that is younger than `fresh` is not asked for again.
  void run_rollouts(std::chrono::milliseconds fresh);
  void advance_rollouts();
  [[nodiscard]] bool advance_release(Deployment& deployment, Instant now);
  void advance_trials();
  /// Saves them as one version of the table, and makes failures and ends known.
  void save(const std::vector<Deployment>& changed);
  [[nodiscard]] NodeProgress progress_of(const std::string& node, const std::string& service) const;
  [[nodiscard]] NodeProgress reported_progress(const std::string& node, const std::string& service) const;

  DeployContext& node_;
  DeploymentStore& table_;
  FleetView& fleet_;
  const ServiceKeeper& keeper_;
  const Placements& placements_;
  LocalServices& local_;
  std::map<std::string, RolloutWatch> watches_;   // by service
  std::map<std::string, ReleaseWatch> releases_;  // by service
  std::map<std::string, TrialWatch> trials_;      // by service
  bool is_asking_ = false;                        // reports have been requested, and have not been judged yet
  bool is_following_ = false;                     // the timer of `follow_closely` is set
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
