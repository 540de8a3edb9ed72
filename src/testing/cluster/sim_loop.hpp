// SimLoop: the event loop of one simulated process. The Cluster runs the jobs of all loops in the order of their times.
// Work for the pool runs between two jobs, after a random delay. So a crash can come before it, or before its result
// reaches the loop.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>

#include "base/threads/work_queue.hpp"
#include "testing/cluster/dice.hpp"

namespace p2p::sim {

class SimLoop final : public Executor {
 public:
  SimLoop(const Clock& clock, Dice& dice) : clock_(clock), dice_(dice) {}
  ~SimLoop() override { drop_jobs(); }

  /// When its next job is due; Instant::max() if it has none.
  [[nodiscard]] Instant next_at() const;
  void run_next();
  void drop_jobs();
  /// No job runs before that time, as on a virtual machine that is paused.
  void freeze_until(Instant end) { frozen_until_ = end; }
  [[nodiscard]] bool is_frozen() const { return clock_.now() < frozen_until_; }
  /// In the place of a WorkThread. The loop outlives it.
  [[nodiscard]] std::unique_ptr<WorkQueue> make_work_queue();

  TimerId post_after(std::chrono::nanoseconds delay, Job job) {
    return post_at(clock_.now() + delay, std::move(job));
  }
  void post(Job job) override { post_at(clock_.now(), std::move(job)); }
  TimerId post_at(Instant when, Job job) override;
  void cancel(TimerId timer) override;
  [[nodiscard]] bool run_blocking_for(BlockingFor owner, Job job) override;
  [[nodiscard]] bool on_loop() const override { return !is_in_pool_; }
  [[nodiscard]] const Clock& clock() const override { return clock_; }

 private:
  class OrderedWork;

  [[nodiscard]] std::chrono::microseconds time_for_blocking_work();
  void post_blocking(Instant when, Job job);

  const Clock& clock_;
  Dice& dice_;
  std::map<std::pair<Instant, TimerId>, Job> jobs_;
  std::map<TimerId, Instant> due_at_;
  TimerId last_timer_ = 0;
  Instant frozen_until_{};
  bool is_in_pool_ = false;
};

}  // namespace p2p::sim
