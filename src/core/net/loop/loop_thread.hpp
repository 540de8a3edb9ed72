// LoopThread: an event loop with a thread of its own. The thread blocks all signals, unless its loop handles
// them (net/signals).
//
// Threads:  created, started and stopped by one thread, which is not the loop's.
// Lifetime: destroy what runs on the loop after `stop` and before this.
#pragma once

#include <string>
#include <thread>

#include "net/loop/loop.hpp"

namespace p2p {

class LoopThread {
 public:
  /// `name`: the thread's name in top and gdb, at most 15 characters.
  LoopThread(const Clock& clock, BlockingPool* pool, std::string name)
      : loop_(clock, pool), name_(std::move(name)) {}
  LoopThread(const LoopThread&) = delete;
  LoopThread& operator=(const LoopThread&) = delete;
  ~LoopThread() { stop(); }

  [[nodiscard]] Loop& loop() noexcept { return loop_; }
  /// Starts the thread; posted jobs wait until then. Throws std::system_error when no thread can be created.
  void start();
  /// Stops the loop after the job that runs, and joins the thread. May be called when it was never started.
  void stop();

 private:
  Loop loop_;
  std::string name_;
  std::thread thread_;
};

}  // namespace p2p
