// ServiceActions: the operator's actions on one service: reload, restart, disable, enable. An action starts
// at once; the caller gets the result when it has finished, or an error after the time limit (the action then
// continues).
//
//   reload    reads and loads the folder again even if nothing has changed. Also for failed services, and for
//             changes that wait because of reload = "manual"
//   restart   stops the service, then starts the same code without its old state. A service that does not
//             run is reloaded. If it is being loaded or reconfigured, the restart begins afterwards,
//             except that the start of a program that is recovering (service_slot.hpp) begins anew
//   disable   stops the service until `enable`, also across restarts of the node
//   enable    starts it again
//
// Threads: the main loop's. Lifetime: registry and folder must outlive it. When it is destroyed, waiting
// callers get no result.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include <p2p/context.hpp>

#include "base/result.hpp"
#include "base/threads/executor.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {

enum class ServiceAction { reload, restart, disable, enable };
[[nodiscard]] std::string_view action_name(ServiceAction action) noexcept;
[[nodiscard]] std::optional<ServiceAction> action_of(std::string_view name) noexcept;

class ServiceActions {
 public:
  /// The service as in GET /local/services/{name}, or an error: service_not_found; conflict (not possible for
  /// this service, or not now); unavailable with the `reason` in the detail (the action failed); timeout.
  using Done = std::move_only_function<void(Result<Value>)>;

  ServiceActions(Executor& loop, ServiceRegistry& registry, ServiceLoader& folder);
  ServiceActions(const ServiceActions&) = delete;
  ServiceActions& operator=(const ServiceActions&) = delete;
  ~ServiceActions();

  enum class Until {
    finished,
    /// It also ends, without an error, when only long calls of the old version delay it, or a program is recovering.
    long_wait
  };
  /// `done` is called exactly once, possibly before this returns.
  void run(ServiceAction action, std::string_view service, std::chrono::milliseconds limit, Done done,
           Until until = Until::finished);

  /// A reload with Until::long_wait, for files that a deployment has installed (ServiceLoader::load_installed).
  void load_installed(std::string_view service, std::chrono::milliseconds limit, Done done);

  /// Keeps operators from ending the commands of administrators, which `system` runs.
  struct SystemGuard {
    std::function<Result<void>()> close;  ///< fails while such a command runs; otherwise no new one starts
    std::function<void()> reopen;
  };
  void set_system_guard(SystemGuard guard) { guard_ = std::move(guard); }
  /// As `run`, for a user with this role.
  void run_as(Role role, ServiceAction action, std::string_view service, std::chrono::milliseconds limit,
              Done done);
  /// Called before an administrator's restart begins.
  std::function<void(const std::string& folder)> on_admin_restart;
  /// For a dry run: why `run_as` would refuse to begin, or else whether the service is disabled.
  [[nodiscard]] Result<bool> check(Role role, ServiceAction action, std::string_view service);

 private:
  struct PendingAction {
    ServiceAction action;
    Until until = Until::finished;
    std::string service;
    Done done;
    Executor::TimerId timer = 0;
    bool has_started = true;  // false while a restart waits for another operation on the service
  };

  [[nodiscard]] Result<const ServiceSlot*> find_free(std::string_view service) const;
  void wait_for(const std::string& folder, PendingAction action, std::chrono::milliseconds limit);
  [[nodiscard]] Result<void> close_system(const ServiceSlot& slot);
  [[nodiscard]] Result<void> check_begin(ServiceAction action, const ServiceSlot& slot) const;
  [[nodiscard]] Result<void> begin(ServiceAction action, const ServiceSlot& slot);
  [[nodiscard]] Result<void> force_load(const std::string& folder);
  [[nodiscard]] Error timeout_error(const std::string& folder, const PendingAction& waiting,
                                    std::chrono::milliseconds limit) const;
  void check_finished(const std::string& folder);
  void finish(const std::string& folder, Result<Value> result);
  [[nodiscard]] bool is_busy(const std::string& folder) const;
  [[nodiscard]] Result<Value> outcome(ServiceAction action, const std::string& folder) const;

  Executor& loop_;
  ServiceRegistry& registry_;
  ServiceLoader& folder_;
  SystemGuard guard_;
  std::map<std::string, PendingAction, std::less<>> pending_;  // by folder; one action at a time
};

}  // namespace p2p
