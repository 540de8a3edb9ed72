// ReloadPause: pauses the running version of a service, so that its successor can start. The successor reads the
// service's files in initialize(), so the running version must have stopped writing them:
//
//   1. New calls wait, and running calls finish.
//   2. Timers are held, and running timers finish. This comes second, because a call may be waiting for a timer.
//   3. ServiceRegistry starts the candidate. If that fails, it calls `resume_calls`.
//
// Limits: each wait is bounded. A call, stream or timer that takes longer continues in the old version.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "framework/service_publisher.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class ReloadPause {
 public:
  /// `start_candidate` is step 3.
  ReloadPause(const SlotTable& slots, ServicePublisher& publisher, Executor& executor, Log& log,
              LiveService::Quiesce quiesce, std::function<void(ServiceSlot&)> start_candidate)
      : slots_(slots),
        publisher_(publisher),
        executor_(executor),
        log_(log),
        quiesce_(std::move(quiesce)),
        start_candidate_(std::move(start_candidate)) {}

  /// The slot must have a running version and a candidate.
  void pause_running(ServiceSlot& at);
  /// The running version takes calls and runs its timers again. Does nothing unless it is paused.
  void resume_calls(ServiceSlot& at);

 private:
  void start_after_calls(const std::string& folder, std::uint64_t candidate, Instant since);
  void start_after_timers(const std::string& folder, std::uint64_t candidate, Instant since);

  const SlotTable& slots_;
  ServicePublisher& publisher_;
  Executor& executor_;
  Log& log_;
  LiveService::Quiesce quiesce_;
  std::function<void(ServiceSlot&)> start_candidate_;
};

}  // namespace p2p
