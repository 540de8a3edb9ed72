// after_quiet_point: runs a job after every event loop has returned to its top level once. Then all functions
// that were running when it was called have returned, so no stack refers to their data any more. Calls do
// not become slower; a blocked loop only delays the job.
//
// Threads: any. The job runs on `home`.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <utility>

#include "base/threads/executor.hpp"

namespace p2p {

inline void after_quiet_point(Executor& home, std::span<Executor* const> others, Job job) {
  struct Round {
    std::atomic<std::size_t> remaining;
    Executor& home;
    Job job;
  };
  if (others.empty()) return home.post(std::move(job));
  const std::shared_ptr<Round> round(new Round{others.size() + 1, home, std::move(job)});
  const auto pass = [round] {
    if (round->remaining.fetch_sub(1, std::memory_order_acq_rel) == 1)
      round->home.post(std::move(round->job));
  };
  for (Executor* other : others) other->post(pass);
  home.post(pass);
}

}  // namespace p2p
