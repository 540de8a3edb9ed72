// ServiceFailures: records why a version did not start or has crashed, and decides whether and when to retry.
//
// It keeps each slot's retry timer. ServiceRegistry makes the attempt. After restart.max_failures a service is `failed`, but
// is still tried every 30 s.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "framework/service_publisher.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class ServiceFailures {
 public:
  /// `retry` is called when a slot's retry is due. No retry is scheduled while `is_stopping` is true.
  ServiceFailures(const SlotTable& slots, ServicePublisher& publisher, Executor& executor, Log& log,
                  const bool& is_stopping, std::function<void(ServiceSlot&)> retry)
      : slots_(slots),
        publisher_(publisher),
        executor_(executor),
        log_(log),
        is_stopping_(is_stopping),
        retry_(std::move(retry)) {}

  /// A new version cannot run. The previous one continues if there is one; otherwise the service has failed.
  void reject(ServiceSlot& at, FailureReason reason);
  /// The start has failed, or the service has crashed: schedules a restart.
  void schedule_restart(ServiceSlot& at, FailureReason reason);
  /// Treats a failed service as if it had used up its quick retries.
  void give_up(ServiceSlot& at, std::string message);
  void cancel_retry(ServiceSlot& at);
  /// Stops reporting a rejected start as a failed update, because it was only a restart of the same version.
  void forget_rejection(const std::string& folder);

 private:
  void log_rejection(const ServiceSlot& at, const FailureReason& reason);
  void mark_failed(ServiceSlot& at, FailureReason reason, bool is_transient);
  void count_failure(ServiceSlot& at);
  [[nodiscard]] bool restarts_at_once(const ServiceSlot& at) const;
  void schedule_retry(ServiceSlot& at, std::chrono::milliseconds pause);

  const SlotTable& slots_;
  ServicePublisher& publisher_;
  Executor& executor_;
  Log& log_;
  const bool& is_stopping_;
  std::function<void(ServiceSlot&)> retry_;
};

}  // namespace p2p
