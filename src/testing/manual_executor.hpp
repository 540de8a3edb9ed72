// ManualExecutor: an event loop that a test runs step by step. Jobs never run inside the call that posts
// them. Timers run in the order of their time, those with the same time in the order of creation. Jobs for
// the thread pool wait until `run_pool`.
//
//   executor.run_ready();      runs everything that is due now
//   executor.advance(20s);     advances the clock, and runs each timer at its time
//
// Threads: only the test's.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "base/threads/executor.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {

class ManualExecutor final : public Executor {
 public:
  explicit ManualExecutor(ManualClock& clock, std::size_t pool_size = 256)
      : clock_(clock), pool_size_(pool_size) {}
  ~ManualExecutor() override;

  /// Runs jobs and due timers until none is left. Throws std::logic_error after a million jobs.
  std::size_t run_ready();
  /// One iteration: runs what is due now, but not the jobs that these post. Returns the number of jobs run.
  std::size_t turn();
  /// Advances the clock by `duration`, and runs each timer at its time.
  void advance(std::chrono::nanoseconds duration);
  /// Advances from timer to timer until `met()` returns true, for at most `longest`. Returns the last
  /// `met()`.
  bool advance_until(const std::function<bool()>& condition, std::chrono::nanoseconds longest);
  /// Runs the jobs of the thread pool, then everything that is due.
  std::size_t run_pool();

  [[nodiscard]] std::size_t posted() const noexcept { return jobs_.size(); }
  [[nodiscard]] std::size_t timers() const noexcept { return timers_.size(); }
  [[nodiscard]] std::size_t held() const noexcept { return pool_.size(); }

  void post(Job job) override { jobs_.push_back(std::move(job)); }
  TimerId post_at(Instant when, Job job) override;
  void cancel(TimerId timer) override;
  [[nodiscard]] bool run_blocking_for(BlockingFor whose, Job job) override;
  /// Whether this executor is running a job; distinguishes the loops of a test.
  [[nodiscard]] bool on_loop() const override { return running_ && !in_pool_; }
  [[nodiscard]] const Clock& clock() const override { return clock_; }

 private:
  using Timers = std::map<std::pair<Instant, TimerId>, Job>;
  bool step(Instant until);
  void run(Job job);

  ManualClock& clock_;
  std::size_t pool_size_;
  std::deque<Job> jobs_, pool_;
  Timers timers_;
  TimerId next_ = 1;
  bool running_ = false, in_pool_ = false;
};

}  // namespace p2p
