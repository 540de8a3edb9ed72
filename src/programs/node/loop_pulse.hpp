// LoopPulse: detects, from other threads, that an event loop is blocked. The loop stores the time at a
// regular interval; a loop that is blocked by a method cannot report that itself.
//
// Threads: `start` where the loop's timers may be used, `time_since_beat` any.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "base/threads/executor.hpp"

namespace p2p {

class LoopPulse {
 public:
  static constexpr std::chrono::milliseconds interval{250};
  /// then the liveness check fails, so that a supervisor restarts the node
  static constexpr std::chrono::seconds unhealthy_after{10};

  explicit LoopPulse(Executor& loop) : loop_(loop), last_ns_(now_ns()) {}
  LoopPulse(const LoopPulse&) = delete;
  LoopPulse& operator=(const LoopPulse&) = delete;

  /// Starts the regular timer. Call it once.
  void start() { beat(); }
  [[nodiscard]] std::chrono::nanoseconds time_since_beat() const;

 private:
  void beat();
  [[nodiscard]] std::int64_t now_ns() const { return loop_.clock().now().time_since_epoch().count(); }

  Executor& loop_;
  std::atomic<std::int64_t> last_ns_;
};

}  // namespace p2p
