// ServicePublisher: announces the state of a service. Callers learn it through the MethodRegistry, and the rest of
// the node through listeners.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>

#include "framework/slot_table.hpp"
#include "registry/method_registry.hpp"

namespace p2p {

class ServicePublisher {
 public:
  /// As in ServiceRegistry::Hooks. Each may be unset.
  struct Listeners {
    std::function<void(const std::string& service, const std::string& hash, bool succeeded)> loaded;
    std::function<void(const std::string& folder)> folder_changed;
    Job any_changed;
  };

  ServicePublisher(const SlotTable& slots, MethodRegistry& methods, Executor& executor, Listeners listeners)
      : slots_(slots), methods_(methods), executor_(executor), listeners_(std::move(listeners)) {}

  /// Sets the slot's status and publishes it to callers, unless the service's name belongs to another folder.
  void publish(ServiceSlot& at, ServiceStatus status);
  /// Callers no longer find a service with this name.
  void unpublish(const std::string& service) { methods_.remove(service); }
  /// Makes the service of this folder interchangeable, whatever its settings say.
  void set_interchangeable(const std::string& folder, bool is_so);

  /// Posts `folder_changed` and `any_changed`. They are not called directly, because they may add the service again.
  void notify_changed(const ServiceSlot& at);
  /// Posts only `any_changed`.
  void notify_any_changed();
  /// Calls `loaded` at once.
  void notify_loaded(const std::string& service, const std::string& hash, bool succeeded);
  void on_folder_changed(std::function<void(const std::string& folder)> handler) {
    listeners_.folder_changed = std::move(handler);
  }

 private:
  [[nodiscard]] ServiceEntry entry_of(const ServiceSlot& at) const;

  const SlotTable& slots_;
  MethodRegistry& methods_;
  Executor& executor_;
  Listeners listeners_;
  std::set<std::string> interchangeable_;  // folders
};

}  // namespace p2p
