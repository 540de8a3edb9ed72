// SharedJobs: among three or more coordinators, the record of each running job is also in the ControlStore, without its output.
// When the job's coordinator is lost, the writer puts its own name into the record, and continues the job.
//
// A coordinator starts commands only after it has stored a record that marks them as running, on the condition that the record
// still has its name. So two coordinators never start the same command. The record is removed when the job ends; that of a job
// that was taken over stays until its first coordinator has seen it, and has dropped its own copy.
//
// Before one of three coordinators is removed, the writer asks in a record that waiting jobs be *withdrawn*. Their coordinators mark
// them as ended in the store, and continue them alone. The writer first takes over those of the one that leaves.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. After its destruction no callback runs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "fleet/leadership.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "jobs/running/job_progress.hpp"
#include "jobs/saved/job_text.hpp"

namespace p2p {

class SharedJobs {
 public:
  /// What the caller knows of the job's record in the store.
  enum class Known { never_sent, perhaps_stored, stored };
  enum class Outcome {
    stored,       ///< or removed, for a job that has ended
    no_majority,  ///< nothing was sent
    unconfirmed,  ///< it may have been stored
    taken_over,
    missing  ///< the record or its group is gone, so it is not known whether another coordinator has continued the job
  };
  struct Hooks {
    /// This node's copy of a job; null when it has none.
    std::function<const JobRecord*(const std::string& id)> find;
    /// `is_recent`: the record is so new that the nodes still know all commands that it shows as running.
    std::function<void(JobRecord job, const std::string& from, bool is_recent)> adopt;
    /// Removes this node's copy. It is called again as long as `find` returns that.
    std::function<void(const std::string& id, const std::string& keeper)> drop;
  };

  SharedJobs(Peers& peers, const Leadership& leadership, Hooks hooks);

  /// For JobRecord::group of a new job.
  [[nodiscard]] std::string group() const { return std::string(store_.group()); }
  [[nodiscard]] bool has_majority() const { return store_.has_majority(); }
  /// overloaded if the job's record would leave too little room for the cluster's own documents.
  [[nodiscard]] Result<void> check_room(const JobRecord& job, std::size_t bytes_on_their_way = 0) const;
  /// Whether the store had a record of the job when this node last read it.
  [[nodiscard]] bool has(std::string_view id) const;
  [[nodiscard]] bool must_withdraw(const JobRecord& job) const;
  /// For a job that is in no group.
  [[nodiscard]] bool may_join(const JobRecord& job);
  /// The jobs as the store has them.
  [[nodiscard]] JobSummaries summaries() const;
  /// By the jobs of other coordinators.
  [[nodiscard]] RestartingNodes restarting();
  /// Differs after each start of that node.
  [[nodiscard]] std::string instance_of(const std::string& node) const;

  /// Stores the job as it is now. `done` runs in a later turn of the loop.
  void share(const JobRecord& job, JobText& record, const JobProgress& progress, Known known, bool withdraws,
             std::function<void(Outcome)> done);
  /// Call it once a second.
  void tick();

 private:
  struct Header {
    std::uint64_t revision = 0, takeovers = 0;
    std::string keeper;
    bool has_ended = false, waits_offline = false;
    std::vector<std::string> restarting{};
  };

  /// Null when the store has no record of the job.
  [[nodiscard]] const Header* header_of(const std::string& id);
  [[nodiscard]] bool is_lost(const std::string& coordinator);
  void take_over(const std::string& id);
  void replace(const std::string& id, std::optional<std::string> text, std::function<void()> confirmed);
  [[nodiscard]] std::vector<std::string> stored_ids() const;
  [[nodiscard]] Value head_of(const JobRecord& job, const JobProgress& progress, bool withdraws) const;
  [[nodiscard]] Result<void> withdraw_all(const std::string& leaving);
  /// Empty when no withdrawal is requested.
  [[nodiscard]] std::string_view leaving_coordinator() const;

  Peers& peers_;
  const Leadership& leadership_;
  ControlStore& store_;
  const Hooks hooks_;
  std::map<std::string, Header> headers_;  // what has been read of the records
  std::set<std::string> busy_;             // jobs whose record `tick` is replacing
  std::map<std::string, Instant> lost_since_;
  Instant withdraw_until_{};
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
