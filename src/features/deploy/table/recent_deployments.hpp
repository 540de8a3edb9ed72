// The last deployments of a service, with their outcomes. They are stored in its row, one JSON text each, so that a change of
// the table does not parse them, and a damaged one does not make the row unreadable. Decision 0088 has the reasons.
//
// Pure. Threads: any. Limits: `max_*` below.
#pragma once

#include "deploy/table/deployment.hpp"

namespace p2p {

struct RecentDeployment {
  static constexpr std::size_t max_count = 20, max_error = 300;
  /// Of all services together. They get less if the table would otherwise exceed `max_table_bytes`.
  static constexpr std::size_t max_total_bytes = DeploymentTable::max_bytes / 8;
  /// The rest is for changes by a release that keeps these entries, but cannot shorten them.
  static constexpr std::size_t max_table_bytes = DeploymentTable::max_bytes / 4 * 3;

  enum class Kind { deploy, rollback, canary, copies, remove };
  enum class Outcome { running, done, failed, rolled_back, superseded };

  std::string package{};
  Kind kind = Kind::deploy;
  std::string by{}, at{}, finished_at{};
  Outcome outcome = Outcome::running;
  bool is_on_trial = false;
  std::string error{};
  std::string commit{};
  bool is_commit_dirty = false;
  Value copies{};                 ///< a number, "all" or null
  bool can_roll_back_to = false;  ///< only in responses
  UnknownMembers unknown{};
  static const DocumentType document;
};

/// The newest one first. It is taken from the row itself if an earlier release has written that.
[[nodiscard]] std::vector<RecentDeployment> recent_deployments(const Deployment& row);

/// Adds the entry for a user's request, which has made `next` of `current`. `current` may be null, and `commit` empty.
void record_request(const Deployment* current, Deployment& next, const std::string& commit,
                    bool is_commit_dirty, WallTime now);
/// Call it after each edit of the table. Records the rollouts that have ended, and drops the oldest entries of the longest
/// lists if there is too little room. `stored_bytes` is the size of `before` in its file.
void record_outcomes(const DeploymentTable& before, std::size_t stored_bytes, DeploymentTable& table,
                     WallTime now);
/// After a merge: adds the entries that only `replica` has.
void merge_recent_deployments(const DeploymentTable& replica, DeploymentTable& table);

}  // namespace p2p
