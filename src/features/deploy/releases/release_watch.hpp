// ReleaseWatch: the writer's side of a release command. It records the start, takes the outcome from the machine's report,
// and then begins the rollout's first step or undoes the deployment.
//
// A run can outlast its rollout. It stays active in the table, and keeps other release commands of the service from starting,
// until it is certain that the command has ended. docs/adr/0083-a-release-runs-at-most-once.md has the reasons.
//
// Pure. Threads: the caller's.
#pragma once

#include <chrono>
#include <string>

#include "deploy/rollouts/rollout.hpp"

namespace p2p {

class ReleaseWatch {
 public:
  /// Enough for a restart of the machine's node, which the command survives.
  static constexpr std::chrono::seconds longest_silence{60};
  /// The machine starts the command no later than this after it has offered its ticket.
  static constexpr std::chrono::seconds ticket_lifetime{60};
  /// It stops the command when the time limit and this have passed since then, however long the start has taken.
  /// It covers the installation of requirements.txt.
  static constexpr std::chrono::minutes time_to_launch{12};
  static constexpr std::chrono::minutes time_to_stop{1};

  /// For a machine to be on, and to get the package.
  [[nodiscard]] static std::chrono::milliseconds time_to_prepare(const ReleaseRun& run);

  /// Call it once a second. `is_forgotten`: the cluster no longer has the machine that the run names. Returns whether the
  /// deployment has changed.
  [[nodiscard]] bool advance(Deployment& deployment, const RolloutWatch::Look& look, bool is_forgotten,
                             Instant now);

 private:
  [[nodiscard]] bool await_start(Deployment& deployment, const ReleaseRun* report,
                                 const RolloutWatch::Look& look, Instant now);
  [[nodiscard]] bool await_end(Deployment& deployment, bool is_forgotten, Instant now) const;

  std::string watched_;  // which run, in which status
  Instant since_{};      // when that was first seen
  Instant heard_at_{};   // when the machine last reported on it
};

/// Null unless the report is about this run.
[[nodiscard]] const ReleaseRun* reported_release(const ServiceReport& report, const ReleaseRun& run);

}  // namespace p2p
