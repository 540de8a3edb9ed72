// Loop: an event loop on one thread, with timers and a pool for blocking work; base's Executor implemented
// with Asio.
//
// Threads:  `run` is called by one thread, which becomes the loop's; `post`, `run_blocking` and `stop` by
//           any.
// Lifetime: outlives everything that runs on it. Jobs that have not run are destroyed with it.
#pragma once

#include <memory>

#include "base/threads/executor.hpp"

namespace p2p {

class BlockingPool;

class Loop final : public Executor {
 public:
  /// `pool` may be null: then run_blocking returns false.
  Loop(const Clock& clock, BlockingPool* pool);
  ~Loop() override;

  /// Runs jobs until `stop` is called.
  void run();
  void stop();
  /// Runs what is ready without waiting; returns the number of jobs. For tests and for the shutdown.
  std::size_t poll();

  void post(Job job) override;
  TimerId post_at(Instant when, Job job) override;
  void cancel(TimerId timer) override;
  [[nodiscard]] bool run_blocking_for(BlockingFor whose, Job job) override;
  [[nodiscard]] bool on_loop() const override;
  [[nodiscard]] const Clock& clock() const override;

  /// The Asio io_context, for the files of net that use Asio.
  struct Native;
  [[nodiscard]] Native& native() noexcept;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p
