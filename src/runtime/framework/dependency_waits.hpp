// DependencyWaits: finds out which dependencies a candidate is waiting for, and reports the wait.
//
// The reason is the slot's `step`, which `status`, `services`, refused calls and reloads that time out all show.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "framework/dependencies.hpp"
#include "framework/service_publisher.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class CatalogueView;

class DependencyWaits {
 public:
  DependencyWaits(const SlotTable& slots, ServicePublisher& publisher, Executor& executor, Log& log)
      : slots_(slots), publisher_(publisher), executor_(executor), log_(log) {}

  /// Of each slot's candidate, or else of its running version.
  [[nodiscard]] Dependencies declared_dependencies() const;
  /// The services that must run before the slot's candidate may start.
  [[nodiscard]] std::vector<std::string> missing_dependencies(const ServiceSlot& at) const;
  /// Whether a loaded service waits for the one with this name.
  [[nodiscard]] bool is_awaited(std::string_view service) const;

  /// The slot has a new candidate: its wait is measured from now.
  void begin_wait(ServiceSlot& at);
  /// Reports that the candidate still waits for `missing`, which must not be empty.
  void continue_wait(ServiceSlot& at, const std::vector<std::string>& missing);
  /// Tells services that wait for a dependency when only other nodes have it. Call it regularly.
  void explain_waits(const CatalogueView& cluster);

 private:
  void show_wait(ServiceSlot& at, const std::vector<std::string>& missing);
  void report_long_wait(const std::string& folder, std::uint64_t candidate);

  const SlotTable& slots_;
  ServicePublisher& publisher_;
  Executor& executor_;
  Log& log_;
};

}  // namespace p2p
