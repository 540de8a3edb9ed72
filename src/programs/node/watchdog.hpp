// Watchdog: monitors the node from its own thread, which no service can block. It detects blocked event loops
// and a lack of memory or file descriptors, logs them with the method that blocks a loop, and announces them
// to the other nodes in the tag `deg`. It also handles the signals, and ends the process when a blocked loop
// prevents a normal stop.
//
//   every 250 ms     checks each loop's pulse
//   every second     checks memory and descriptors
//   SIGHUP           makes the main loop reload the configuration
//   SIGTERM          makes the main loop stop
//   second SIGTERM   ends the process at once (exit code 130)
//   after SIGTERM    if the drain timeout is over and a loop is still blocked: leaves the cluster, writes the
//                    audit log, ends the process (`forced_exit`)
//
// Threads:  its own, on which all hooks run. Any thread: `begin_stopping`, `set_drain_timeout`,
//           `set_cleanup_timeout`, `degraded_reasons` and `stop_requested`. The rest is for the owner.
// Lifetime: everything that it monitors outlives it.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "cluster/degraded_state.hpp"
#include "net/loop/loop_thread.hpp"
#include "net/loop/signals.hpp"
#include "node/headroom.hpp"
#include "node/loop_pulse.hpp"
#include "node/loop_stall.hpp"
#include "node/stop_signals.hpp"
#include "registry/running_work.hpp"

namespace p2p {

class Watchdog {
 public:
  static constexpr std::chrono::milliseconds check_interval{250};
  static constexpr int forced_exit = 1;         ///< exit code: a loop was still blocked at the end
  static constexpr int interrupted_exit = 130;  ///< exit code: a second signal

  struct Hooks {
    std::function<void(int)> stop;  ///< on the first SIGTERM or SIGINT
    Job reload;                     ///< on SIGHUP
    std::function<bool()> samples_are_old;
    std::function<void(const std::string&)> degraded_changed;  ///< called with the tag `deg` when it changes
    /// a loop was blocked, but not by code of a service
    std::function<void(std::chrono::milliseconds)> node_stalled;
    Job leave;                       ///< starts to leave the cluster ...
    std::function<bool()> has_left;  ///< ... and whether enough nodes know
    std::function<void()> close;     ///< on the pool: flushes the audit log
  };

  Watchdog(const Clock& clock, BlockingPool& pool, Log& log, Hooks hooks);
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;
  ~Watchdog() { thread_.stop(); }

  /// Adds a loop to monitor. Call it before `start`, first for the main loop. `name`: "the main loop".
  void watch(std::string name, const LoopPulse& pulse, const RunningWork& work) {
    loops_.push_back({std::move(name), pulse, work, {}, {}});
  }
  /// Starts the thread and handles signals from now on.
  void start();
  /// The main loop has ended normally: stops monitoring; a further signal still ends the process. Does not
  /// return when the process is already being ended.
  void main_loop_ended();

  /// Starts the time limit for stopping: the drain timeout and a margin.
  void begin_stopping() noexcept;
  [[nodiscard]] bool stop_requested() const noexcept {
    return stop_requested_ns_.load(std::memory_order_relaxed) != 0;
  }
  void set_drain_timeout(std::chrono::milliseconds timeout) noexcept {
    drain_timeout_ms_.store(timeout.count(), std::memory_order_relaxed);
  }
  [[nodiscard]] std::chrono::milliseconds drain_timeout() const noexcept {
    return std::chrono::milliseconds(drain_timeout_ms_.load(std::memory_order_relaxed));
  }
  /// How long the services that are being stopped may block the main loop.
  void set_cleanup_timeout(std::chrono::milliseconds timeout) noexcept {
    cleanup_timeout_ms_.store(timeout.count(), std::memory_order_relaxed);
  }
  /// As announced to the other nodes.
  [[nodiscard]] DegradedReasons degraded_reasons() const noexcept {
    return DegradedReasons(announced_.load(std::memory_order_relaxed));
  }

 private:
  struct Watched {
    std::string name;
    const LoopPulse& pulse;
    const RunningWork& work;
    LoopStall stall;
    std::string stalled_in;  ///< the method that was running while it was blocked
  };

  void on_signal(int number);
  [[noreturn]] void end_at_once();
  void schedule_check();
  void check();
  void update_memory_budget(Instant at);
  void report_stall(Watched& loop, const LoopStall::Report& report);
  void update_degraded(Instant now, DegradedReasons reasons);
  void exit_if_stalled(Instant now);
  void exit_without(const Watched& loop);
  void wait_until_left(Instant until);
  void close();
  [[nodiscard]] Instant now() const { return clock_.now(); }

  const Clock& clock_;
  Log& log_;
  Hooks hooks_;
  std::vector<Watched> loops_;
  DegradedState degraded_;
  Headroom room_;
  std::uint64_t reported_refusals_ = 0;  // of MemoryBudget
  Instant memory_warned_{};
  Instant last_check_, last_measured_;
  bool was_delayed_ = false, exiting_ = false, main_loop_ended_ = false;
  std::atomic<std::uint8_t> announced_{0};
  std::atomic<std::int64_t> stop_requested_ns_{0}, drain_timeout_ms_{10'000}, cleanup_timeout_ms_{0};
  LoopThread thread_;
  StopSignals stop_signals_;
  Executor::TimerId end_timer_ = 0;
  std::unique_ptr<Signals> signals_;  // destroyed before its loop
};

}  // namespace p2p
