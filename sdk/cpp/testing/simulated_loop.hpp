// SimulatedLoop: the test kit's event loop. Its clock stands still, and jumps from timer to timer when a test
// asks for it. While a call waits for a thread, the clock follows real time.
//
// Threads: the test's; `post` from any.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <thread>

#include <p2p/detail/runtime.hpp>

namespace p2p::detail {

class SimulatedLoop {
 public:
  using Job = std::function<void()>;

  explicit SimulatedLoop(Duration job_wait) : job_wait_(job_wait.ns) {}

  [[nodiscard]] std::int64_t now() const noexcept { return now_; }
  void post(Job job);
  [[nodiscard]] std::uint64_t post_after(std::int64_t ns, Job job);
  void cancel(std::uint64_t timer) noexcept;
  /// Runs `work` in a thread, then `done` on the loop.
  void run_blocking(Job work, Job done);
  /// While it has, the loop must not be destroyed.
  [[nodiscard]] bool has_threads() const noexcept { return !threads_.empty(); }

  // As in Runtime.
  void wait(Waiting& waiting, std::int64_t after_ns);
  void wake(Waiting& waiting);
  void forget(Waiting& waiting) noexcept;

  void advance(std::int64_t ns);
  /// Runs until `is_done`, for at most `ns` on the clock. `context` is that of the awaited coroutine, if any.
  [[nodiscard]] bool run_until(const std::function<bool()>& is_done, std::int64_t ns, const Context* context);

 private:
  using RealClock = std::chrono::steady_clock;
  struct Thread {
    RealClock::time_point began;
    std::thread thread;
  };

  struct Timer {
    RealClock::time_point set;
    Job job;
  };

  void run_ready();
  void postpone_timers_set_after(RealClock::time_point moved);
  [[nodiscard]] Job take_ready();
  [[nodiscard]] bool wait_for_post(RealClock::time_point until);
  [[nodiscard]] std::int64_t next_stop(std::int64_t end) const;

  std::chrono::nanoseconds job_wait_;
  std::atomic<std::int64_t> now_ = 0;
  std::uint64_t last_timer_ = 0;
  std::map<std::pair<std::int64_t, std::uint64_t>, Timer> timers_;  // by time and number
  std::list<Thread> threads_;
  std::mutex mutex_;  // for posted_
  std::condition_variable was_posted_;
  std::deque<Job> posted_;
};

}  // namespace p2p::detail
