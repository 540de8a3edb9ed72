// Executor: an event loop that runs jobs one after another on its thread: now, at a given time, or on the
// thread pool for blocking work. Folders without I/O use it for timers and for passing work between loops.
// Implemented by net; tests step it manually (testing/manual_executor.hpp).
//
// Threads:  `post`, `run_blocking` and `on_loop` any, the rest the loop's own.
// Lifetime: jobs that never ran are destroyed with the executor.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/time/clock.hpp"

namespace p2p {

using Job = std::move_only_function<void()>;

/// For whom work blocks. Work of services may hang (on an unreachable file server); the node's own work must
/// not wait for it.
enum class BlockingFor { node, service };

class Executor {
 public:
  using TimerId = std::uint64_t;  ///< never 0

  Executor() = default;
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;
  virtual ~Executor() = default;

  /// Runs `job` on the loop, from the top of the loop, never inside this call.
  virtual void post(Job job) = 0;

  /// Runs `job` on the loop at `when` or shortly after.
  virtual TimerId post_at(Instant when, Job job) = 0;
  /// Cancels a job. Ids of jobs that have run, or that are unknown, are ignored.
  virtual void cancel(TimerId timer) = 0;

  /// Runs `job` on a thread of the pool. False when the queue is full; the job is then not run.
  [[nodiscard]] bool run_blocking(Job job) { return run_blocking_for(BlockingFor::node, std::move(job)); }
  [[nodiscard]] virtual bool run_blocking_for(BlockingFor owner, Job job) = 0;

  [[nodiscard]] virtual bool on_loop() const = 0;
  [[nodiscard]] virtual const Clock& clock() const = 0;
};

}  // namespace p2p
