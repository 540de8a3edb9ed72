// DeploymentLines: what `deploy` prints of a rollout, from the documents of GET /deployments/{service}?follow=1.
//
//   web_check 7f3a91c → 40 nodes in 4 steps; before: 2b90d14 on 38, none on 2
//   batch 1  web-1, web-2, ...
//   remove from 2 nodes: db-1, db-2
//   step 1  10 of 10 running, healthy for 10 s
//   step 2  web-17 failed: main.py:12: SyntaxError: invalid syntax
//   stopped: 1 of 40 failed (--max-failures 0)
//   rolled back on 20 nodes: they run 2b90d14 again
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "cli/commands/deploy/release_lines.hpp"

namespace p2p {

class DeploymentLines {
 public:
  /// What the rollout will do, from a dry run. `update` repeats it only if the real one differs.
  [[nodiscard]] std::string plan(const Value& deployment);
  /// The lines that this document adds to the ones before.
  [[nodiscard]] std::string update(const Value& deployment);
  /// "step 2  3 of 10 running": how it is at the moment; empty when nothing is going on.
  [[nodiscard]] static std::string progress(const Value& deployment);

 private:
  std::int64_t explained_step_ = 0;  // the last step whose delay was explained
  std::string plan_;
  ReleaseLines release_;
  bool is_undo_ = false;  // the plan undoes a rollout, whose own failure is no news
  bool has_begun_ = false, has_stopped_ = false, has_ended_ = false;
  std::int64_t shown_steps_ = 0;
};

[[nodiscard]] bool is_rolling(const Value& deployment);
/// 0 when the rollout is done and nothing is unmet, and otherwise 7.
[[nodiscard]] int rollout_exit_code(const Value& deployment);
/// What has not happened of the last request, and the harm that it has done, as the node says.
[[nodiscard]] std::vector<std::string> unmet_of(const Value& deployment);
[[nodiscard]] bool is_incomplete(const Value& deployment);
/// Whether the node with this row of the deployment is off.
[[nodiscard]] bool is_pending(const Value& node);
[[nodiscard]] bool is_disabled_copy(const Value& node);
[[nodiscard]] bool is_running_unready(const Value& node);
[[nodiscard]] std::string unready_note(const Value& node);
[[nodiscard]] std::string edits_note(const Value& node);
/// For the end of a rollout: lines about its copies that are edited, or whose old version was stopped too early.
[[nodiscard]] std::string copy_warnings(const Value& deployment);

/// The texts of a list, safe for a terminal; none if the member is missing.
[[nodiscard]] std::vector<std::string> listed_names(const Value& list);
/// The nodes that lose the service.
[[nodiscard]] std::vector<std::string> removed_nodes(const Value& deployment);
/// A line that names them; empty when there are none.
[[nodiscard]] std::string removal_line(const Value& deployment);
/// Those of them that are off.
[[nodiscard]] std::vector<std::string> pending_removals(const Value& deployment);
/// Lines that name the nodes that are off, and what happens when they return; empty when there are none.
[[nodiscard]] std::string pending_line(const Value& deployment);
/// A line if the version has not passed on any node yet, because they were off; otherwise empty.
[[nodiscard]] std::string trial_line(const Value& deployment);
/// "copies 1 -> 2; the version stays", for a dry run that changes the copies or the selection but no version; otherwise empty.
[[nodiscard]] std::string same_version_line(const Value& plan);
/// "2 nodes: web-1, web-2"
[[nodiscard]] std::string counted_nodes(const std::vector<std::string>& names);

}  // namespace p2p
