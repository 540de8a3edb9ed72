// RolloutWatch: decides whether the rollout of one service takes its next step, ends, or is rolled back.
//
//   a step    its nodes get the version; each must run it and be healthy for `healthy_for`
//   good      all nodes of the step are good or could not be reached: the next step begins
//   failed    more than `max_failures` nodes failed, or all that were tried: the nodes go back to what was wanted before
//             (`may_roll_back`), step by step, and no node loses the service
//             a node also fails if a proxy could not load its list, and later steps would stop the copies that it still uses
//             a node of an earlier step fails if its copy crashes or fails before the rollout has ended
//   done      if no node has tried the version, it stays on trial (trial_watch.hpp)
//
// All that must survive a restart is in the Deployment; another node, or the same one after a restart, continues it.
//
// Pure. Threads: the caller's.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/clock.hpp"
#include "deploy/reports/service_report.hpp"
#include "deploy/table/deployment.hpp"
#include "fleet/broadcast_options.hpp"

namespace p2p {

/// Why a node is left out of a rollout.
inline constexpr std::string_view
    not_reachable = "not reachable; the node gets the new version when it reconnects",
    older_program = "the node runs an older p2p_admin that does not support deployments; upgrade it";

/// A node as the one that runs the rollout sees it.
struct NodeProgress {
  enum class Presence {
    alive,
    gone,       ///< dead or left
    unknown,    ///< gossip does not know it, perhaps not yet
    unsuitable  ///< it runs a version of this program that has no deployments
  };
  Presence presence = Presence::unknown;
  bool has_report = false;  ///< a recent one
  ServiceReport report{};
  std::string problem{};    ///< why it cannot store the current table of deployments
  bool is_roaming = false;  ///< it may vanish at any time, and that says nothing about the version
  bool is_selected = true;  ///< false once a rollback has restored a selection without it
  bool has_left = false;    ///< it is gone, and has announced that

  /// Whether it is stopping or has stopped in an orderly way, which says nothing about the version.
  [[nodiscard]] bool is_stopped() const { return has_left || report.is_node_stopping; }
};

class RolloutWatch {
 public:
  /// For a service that compiles or installs packages.
  static constexpr std::chrono::minutes longest_start{15}, longest_return{5};
  static constexpr std::chrono::seconds longest_silence{30};
  /// For a node that responds but keeps an older table. Nodes of protocol level 1 do not say why.
  static constexpr std::chrono::seconds longest_unaware{45};
  using Look = std::function<NodeProgress(const std::string& node)>;

  /// Call it once a second. Returns whether the deployment has changed.
  [[nodiscard]] bool advance(Deployment& deployment, const Look& look, Instant now);

 private:
  void judge(RolloutNode& node, const Deployment& deployment, const NodeProgress& progress, Instant now);
  void judge_presence(RolloutNode& node, const NodeProgress& progress, Instant now) const;
  void judge_report(RolloutNode& node, const Deployment& deployment, const NodeProgress& progress,
                    Instant now);
  void judge_start_time(RolloutNode& node, const Deployment& deployment, const ServiceReport& report,
                        Instant now);
  void judge_again(RolloutNode& node, const Deployment& deployment, const NodeProgress& progress,
                   Instant now);
  [[nodiscard]] bool awaits_report(const RolloutNode& node, const NodeProgress& progress, Instant now) const;
  [[nodiscard]] bool finish_return(Deployment& deployment, const Look& look, Instant now);

  std::string watched_;  // which rollout and step
  std::string last_node_;
  Instant since_{};  // when it was first seen
  std::map<std::string, Instant> reported_;
  std::map<std::string, Instant> warmed_at_;  // a declared warm-up does not count for `longest_start`
  std::map<std::string, std::int64_t> fetch_progress_;  // nor does a download that advances
  std::set<std::string> in_process_;  // the nodes that run the new version in their own process
};

/// False if the report is about the previous version, or about an earlier attempt with this one.
[[nodiscard]] bool is_about_rollout(const ServiceReport& report, const Deployment& deployment);

/// Whether proxies need a new list when a copy of version `from` is replaced by `to`. Either may be empty.
[[nodiscard]] bool changes_port(const Deployment& deployment, const std::string& from, const std::string& to);

struct NodeToPlan {
  std::string id;
  std::string folder{};  ///< nodes with the same one share a services folder, and get the version together
  std::string before{};
  bool is_off = false;
  bool is_roaming = false;
};
/// Roaming nodes come after the others, and never share the first step with them: their silence would not be noticed.
/// Nodes that are off take no place in a batch and cannot fail. They are put into the last step, so that one that returns
/// early does not get an untested version.
[[nodiscard]] std::vector<RolloutNode> plan_steps(const std::vector<NodeToPlan>& chosen, const Batch& batch);

/// Begins a rollout of `next`, whose `nodes` are planned, in place of what `current` wants (null: nothing). `next` has the
/// service, the package and how the rollout is to go; for a canary also the rollout's package.
[[nodiscard]] Deployment begin_rollout(const Deployment* current, Deployment next);
/// Ends a running rollout as failed, and rolls it back if it may.
void stop_rollout(Deployment& deployment, std::string why);
/// Lets the nodes return to what was wanted before the rollout; see rollback_steps.hpp.
void roll_back(Deployment& deployment, std::string why);

}  // namespace p2p
