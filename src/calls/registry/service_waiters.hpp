// ServiceWaiters: calls that arrived while their service was starting. Each waits for the registry to change
// and is then looked up again, for as long as the service's entry allows and no longer than its own deadline.
//
// Threads: one loop.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/threads/executor.hpp"

namespace p2p {

class ServiceWaiters {
 public:
  /// Waiting at once; beyond it a call fails immediately. A reload lets calls wait for some seconds; each costs the
  /// memory of its parameters.
  static constexpr std::size_t max_waiting = 16 * 1024;

  explicit ServiceWaiters(Executor& executor) : executor_(executor) {}
  ~ServiceWaiters();

  /// Calls `retry(false)` when `service` has changed, or `retry(true)` at `until`. Returns an id, never 0; 0
  /// when too many calls wait already. With an empty name it only waits for the time and never fails, since
  /// there are no more of those than running calls.
  [[nodiscard]] std::uint64_t wait(std::string_view service, Instant until,
                                   std::move_only_function<void(bool)> retry);
  void cancel(std::uint64_t id);
  /// Call from the top of the loop after `service` has changed.
  void on_service_changed(std::string_view service);

 private:
  struct Waiter {
    std::string service;
    Executor::TimerId timer = 0;
    std::move_only_function<void(bool)> retry;
  };
  void wake(std::uint64_t id, bool time_is_up);

  Executor& executor_;
  std::map<std::uint64_t, Waiter> waiters_;
  std::uint64_t next_ = 1;
};

}  // namespace p2p
