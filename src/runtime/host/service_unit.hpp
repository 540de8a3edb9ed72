// ServiceUnit: one systemd unit of a service, from the request to the launcher until its processes are gone.
//
// It holds one end of the *lifeline*, a socket that carries no data. When that end closes, the kernel kills the runner,
// even a stopped one, and systemd kills the rest. So a unit ends with its node, and also without the launcher.
// A program that outlives its node does not get the other end.
//
// Threads:  the main loop's.
// Lifetime: destroying it stops the unit, which stays in its fence until the launcher has answered.
#pragma once

#include <memory>

#include "host/account_process.hpp"
#include "host/launcher_client.hpp"
#include "host/process_fence.hpp"

namespace p2p {

/// Whether systemd still has this unit. It needs no launcher.
[[nodiscard]] bool unit_exists(const launcher::Request& unit);

class ServiceUnit {
 public:
  ServiceUnit(Executor& loop, launcher::Request request, UnitStopObserver on_stop);
  ServiceUnit(const ServiceUnit&) = delete;
  ServiceUnit& operator=(const ServiceUnit&) = delete;
  ~ServiceUnit();

  /// Returns the runner's end of the lifeline. `started` is not called after this object is destroyed.
  [[nodiscard]] Result<UniqueFd> start(std::shared_ptr<ProcessFence> fence, LauncherAnswered started);
  /// Instead of `start`: the unit runs already.
  void adopt() noexcept;
  /// Destroying this object then leaves the unit running.
  void detach() noexcept;
  /// The runner is about to exit. It is not killed at once, because systemd would log that as a failure.
  void expect_exit() noexcept { exits_itself_ = true; }

 private:
  struct State;
  static void stop(const std::shared_ptr<State>& state, int attempts);

  std::shared_ptr<State> state_;
  bool exits_itself_ = false;
};

}  // namespace p2p
