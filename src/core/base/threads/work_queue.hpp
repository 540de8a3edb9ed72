// WorkQueue: runs jobs that may block, one at a time and in order, outside the event loop. WorkThread does that on a thread,
// and the simulation between the turns of its loops.
//
// Threads:  one thread pushes.
// Lifetime: the destructor waits for the running job, and drops the others.
#pragma once

#include "base/threads/executor.hpp"

namespace p2p {

class WorkQueue {
 public:
  WorkQueue() = default;
  WorkQueue(const WorkQueue&) = delete;
  WorkQueue& operator=(const WorkQueue&) = delete;
  virtual ~WorkQueue() = default;

  virtual void push(Job job) = 0;
};

}  // namespace p2p
