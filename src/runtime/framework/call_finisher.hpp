// CallFinisher: lets a version finish its calls when it has to stop before its successor starts. A call may take hours,
// so the service cannot simply be paused:
//
//   1. All new calls wait for a moment. Usually the running ones end meanwhile, and the version is halted.
//   2. Those that remain are long calls. The version serves again until they have ended, but begins no streams.
//   3. Back to 1. If long calls remain after several rounds, new ones keep arriving, so their methods are held from now on.
//
// Limits: the wait is bounded, since every call has a deadline, and every further round holds another method.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "framework/live_versions.hpp"
#include "framework/service_publisher.hpp"
#include "registry/live_call.hpp"

namespace p2p {

class CallFinisher {
 public:
  /// How a wait ends, unless it is cancelled.
  struct Outcomes {
    /// The running version may be halted now.
    std::function<void(ServiceSlot&)> halt;
    /// Its process has ended during the wait, and it has retired.
    std::function<void(ServiceSlot&)> crashed;
  };

  CallFinisher(ServicePublisher& publisher, LiveVersions& versions, ServiceDependencies& dependencies,
               Outcomes outcomes)
      : publisher_(publisher),
        versions_(versions),
        dependencies_(dependencies),
        executor_(dependencies.runner.executor()),
        log_(dependencies.log),
        outcomes_(std::move(outcomes)) {}

  /// Begins the wait for the slot's running version. Without a candidate, this is a restart.
  void halt_after_calls(ServiceSlot& at);
  /// Abandons the update or restart that waits, if there is one. The running version takes all calls again.
  void cancel_finishing(ServiceSlot& at);
  /// Clears the wait, and leaves the slot idle.
  static void end_finishing(ServiceSlot& at);

 private:
  void wait_for_short_calls(ServiceSlot& at);
  void wait_for_long_calls(ServiceSlot& at, const std::vector<LiveCall>& calls);
  void check_calls_later(ServiceSlot& at);
  void collect_calls(ServiceSlot& at, std::size_t side, std::vector<LiveCall> calls);
  void check_calls(ServiceSlot& at, const std::vector<LiveCall>& calls);
  void wait_for_crashed_version(ServiceSlot& at);

  ServicePublisher& publisher_;
  LiveVersions& versions_;
  ServiceDependencies& dependencies_;
  Executor& executor_;
  Log& log_;
  Outcomes outcomes_;
};

}  // namespace p2p
