// BlockingPool: a few threads for blocking work (files, name lookup, long computations of services), so that
// an event loop never blocks. Jobs of services have a queue of their own and may not use the last thread:
// even if all of them hang, the node can still load a corrected version of the service.
//
// Threads:  any; jobs run on the pool's threads. A job posts its result to the loop it belongs to.
// Lifetime: the destructor waits for running jobs; queued jobs are destroyed without running.
#pragma once

#include <cstddef>
#include <memory>

#include "base/threads/executor.hpp"

namespace p2p {

class BlockingPool {
 public:
  /// At most `queue` jobs of the node and as many of services are queued: a longer queue would only produce
  /// results after the callers' deadlines.
  explicit BlockingPool(std::size_t threads = 5, std::size_t queue = 256);
  BlockingPool(const BlockingPool&) = delete;
  BlockingPool& operator=(const BlockingPool&) = delete;
  ~BlockingPool();

  /// False when the queue is full; the job is then discarded.
  [[nodiscard]] bool submit(Job job, BlockingFor whose = BlockingFor::node);

  [[nodiscard]] std::size_t waiting() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p
