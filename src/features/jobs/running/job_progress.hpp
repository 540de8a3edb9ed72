// JobProgress: decides which machines of a job start next, and when the job stops. It keeps an index of their states, so a
// decision costs the same however many machines the job has.
//
//   job.nodes[index].status = JobNodeStatus::done;
//   progress.update(index);
//   for (const std::size_t next : progress.due()) ...
//
// No I/O. Threads: one. Lifetime: the record outlives it, and neither gains nor loses nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "jobs/saved/job.hpp"

namespace p2p {

class JobProgress {
 public:
  explicit JobProgress(JobRecord& job);

  /// Call it after each change of a node.
  void update(std::size_t index);
  [[nodiscard]] std::optional<std::size_t> find(std::string_view node) const;

  /// Skips the nodes that wait when the job has stopped, or enough have failed. Returns those whose state has changed.
  std::vector<std::size_t> apply_stop_rules();
  /// The waiting nodes whose commands may start now.
  [[nodiscard]] std::vector<std::size_t> due() const;
  [[nodiscard]] const std::set<std::size_t>& running() const noexcept { return running_; }
  [[nodiscard]] std::size_t ended_count() const noexcept {
    return job_.nodes.size() - ready_.size() - running_.size() - awaited_;
  }
  [[nodiscard]] std::size_t unsuccessful_count() const noexcept { return ended_count() - done_; }
  [[nodiscard]] bool is_over() const noexcept { return ended_count() == job_.nodes.size(); }
  /// Whether all that is left to do is on machines that are off.
  [[nodiscard]] bool only_awaits_machines() const noexcept {
    return awaited_ > 0 && ready_.empty() && running_.empty();
  }

 private:
  /// The sums in which a node is included.
  struct Counted {
    bool is_awaited = false, is_done = false, has_failed = false, was_off = false, runs_alone = false;
  };

  /// As JobRecord::reachable_count.
  [[nodiscard]] std::size_t reachable_count() const;
  /// The first node of the request's `first` that is running or could start. While there is one, no other node starts.
  [[nodiscard]] std::optional<std::size_t> next_of_first() const;

  JobRecord& job_;
  std::vector<std::uint32_t> by_id_;
  std::vector<Counted> counted_;
  std::set<std::size_t> ready_, running_;
  std::size_t awaited_ = 0, done_ = 0, failed_ = 0, were_off_ = 0, running_alone_ = 0;
};

}  // namespace p2p
