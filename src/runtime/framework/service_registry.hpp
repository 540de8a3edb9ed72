// ServiceRegistry: the life cycle of this node's services: start, reload, restart and stop.
//
// hosting delivers a ServiceInstance for each folder. On a reload the new generation starts while the old one
// is paused or, with `overlap`, serves; new calls switch over in one step, and a version that fails to start never replaces a working one.
//
// The registry owns one object for each related job, such as retries or the listings for proxies. Other folders use
// those objects directly, through the accessors below. None of them knows the registry.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"
#include "framework/call_finisher.hpp"
#include "framework/dependencies.hpp"
#include "framework/dependency_waits.hpp"
#include "framework/folder_reports.hpp"
#include "framework/live_service.hpp"
#include "framework/live_versions.hpp"
#include "framework/name_claims.hpp"
#include "framework/program_listings.hpp"
#include "framework/program_shutdown.hpp"
#include "framework/reload_pause.hpp"
#include "framework/service_failures.hpp"
#include "framework/service_publisher.hpp"
#include "framework/service_slot.hpp"
#include "framework/settings_changes.hpp"
#include "framework/slot_table.hpp"
#include "framework/start_limits.hpp"

namespace p2p {

class ServiceRegistry {
 public:
  struct Hooks {
    /// Load the folder again although nothing has changed: the retry of a failed start is due.
    std::function<void(const std::string& folder)> reload_folder;
    /// A generation has started to serve, or was rejected; for the audit log.
    std::function<void(const std::string& service, const std::string& hash, bool succeeded)> loaded;
    /// A start, a stop, a rejection or a change of settings has ended for the service of this folder. Called
    /// from the top of the loop.
    std::function<void(const std::string& folder)> folder_changed = {};
    /// The same, without telling which folder.
    Job any_changed = {};
  };

  ServiceRegistry(MethodRegistry& methods, ServiceDependencies& dependencies, ServiceTimeouts times,
                  LiveService::Quiesce quiesce, Hooks hooks);
  ServiceRegistry(const ServiceRegistry&) = delete;
  ServiceRegistry& operator=(const ServiceRegistry&) = delete;
  ~ServiceRegistry();

  static constexpr const char* manual_start_step = "wait for its process to be started by hand";
  /// The folder is being processed: `step` is "compile", "load", ... or `manual_start_step`, which does not
  /// delay the node's readiness.
  void report_step(const std::string& folder, const std::string& step, ServiceSlot::Lease lease = {});
  /// A loaded version of the folder's service, to be started and to replace the running one.
  void offer(const std::string& folder, std::unique_ptr<ServiceInstance> instance,
             ServiceSettings settings = {});
  /// The folder's new version cannot be loaded. A running version continues. If the cause passes by itself, such as a
  /// full disk, the folder is loaded again until it works.
  void report_failure(const std::string& folder, FailureReason reason);
  /// The service's process does not start. If it ran before it is retried, since the cause may be temporary.
  void report_start_failure(const std::string& folder, FailureReason reason);
  /// The folder was removed: stops its service.
  void remove(const std::string& folder);
  /// The service is disabled: stops it and shows it as `stopped` with `why`.
  void disable(const std::string& folder, std::string why, ServiceSlot::Lease lease = {});
  /// Called when a service has stopped after `remove` or `disable`.
  std::function<void(const std::string& folder)> on_withdrawn;
  /// Asked before the running version is replaced. It passes what it finds to `note_data`, and then runs `done`.
  std::function<void(const std::string& folder, Job done)> look_for_data;
  void note_data(const std::string& folder, bool has_data, bool is_disk_full = false) {
    ServiceSlot* const at = slots_.of_folder(folder);
    if (at == nullptr) return;
    at->has_data = has_data;
    at->is_data_disk_full = is_disk_full;
  }
  /// Asked before each start of a stateful service, once its previous version has ended.
  std::function<void(const std::string& folder, LiveService::Admitted done)> admit_stateful;

  /// The last reload has failed for a reason that is gone. If it was one of the running version, its failure is no longer reported.
  void forget_failed_update(const std::string& folder);

  /// Stops the service and starts it again with a new object of the same code; calls wait meanwhile. A script is
  /// loaded again instead, and the start of a program that is recovering begins anew. Otherwise false when it is not running or is
  /// being reloaded.
  [[nodiscard]] bool restart(const std::string& folder);
  /// Requests that the folder's service is loaded again.
  void request_reload(const std::string& folder) {
    if (reload_folder_ && !is_stopping_) reload_folder_(folder);
  }

  /// The folder has the running version of a program, which was adopted and can now be started again.
  void confirm_program(const std::string& folder);
  /// Restarts programs that listen on another address than the one that proxies are given. Call it regularly.
  void follow_address(const Endpoint& address);

  /// Stops every service, dependents first; `done` runs when all have ended. No service can be added
  /// afterwards.
  void stop_all(Job done);
  [[nodiscard]] bool is_stopping() const noexcept { return is_stopping_; }

  /// True once no service is starting any more; one that has waited 30 s for a dependency, or has an extended
  /// limit for its start, does not count.
  [[nodiscard]] bool is_settled() const;
  [[nodiscard]] std::size_t count(ServiceStatus status) const;
  /// The JSON of GET /local/services: name -> {status, info, methods, ...}.
  [[nodiscard]] Value describe() const;
  /// The same of one service, or null.
  [[nodiscard]] Value describe(std::string_view name) const;
  /// The folder of the service with this name; null when there is none.
  [[nodiscard]] const ServiceSlot* find(std::string_view service) const { return slots_.of_service(service); }
  [[nodiscard]] const ServiceSlot* find_folder(std::string_view folder) const {
    return slots_.of_folder(folder);
  }
  [[nodiscard]] std::vector<std::string> names() const;
  /// The folders whose service is running.
  [[nodiscard]] std::vector<const ServiceSlot*> running() const;

  [[nodiscard]] CallRunner& home_runner() noexcept { return dependencies_.runner; }
  [[nodiscard]] ServicePublisher& publisher() noexcept { return publisher_; }
  [[nodiscard]] ProgramListings& program_listings() noexcept { return listings_; }
  [[nodiscard]] const ProgramListings& program_listings() const noexcept { return listings_; }
  [[nodiscard]] const LiveVersions& versions() const noexcept { return versions_; }
  [[nodiscard]] ServiceFailures& failures() noexcept { return failures_; }
  [[nodiscard]] StartLimits& start_limits() noexcept { return start_limits_; }
  [[nodiscard]] DependencyWaits& dependency_waits() noexcept { return waits_; }
  [[nodiscard]] NameClaims& name_claims() noexcept { return name_claims_; }
  [[nodiscard]] SettingsChanges& settings_changes() noexcept { return settings_changes_; }
  [[nodiscard]] FolderReports& folder_reports() noexcept { return folder_reports_; }
  [[nodiscard]] const FolderReports& folder_reports() const noexcept { return folder_reports_; }
  [[nodiscard]] ProgramShutdown& program_shutdown() noexcept { return shutdown_; }
  [[nodiscard]] const ProgramShutdown& program_shutdown() const noexcept { return shutdown_; }

 private:
  using Slot = ServiceSlot;
  using Activity = Slot::Activity;
  using Order = Slot::Order;
  using Origin = ServiceOffer::Origin;

  // From an offer to a started candidate.
  void make_candidate(Slot& at, ServiceOffer offer);
  void take_name(Slot& at, Slot& holder, ServiceOffer offer);
  [[nodiscard]] std::optional<FailureReason> fill_in_vars(Slot& at, const std::string& name,
                                                          ServiceOffer& offer);
  [[nodiscard]] bool discard_if_running(Slot& at, const ServiceOffer& offer);
  void prepare_candidate(Slot& at, const std::string& name, ServiceOffer offer);
  void try_start(Slot& at);
  void replace_running(Slot& at);
  void on_calls_finished(Slot& at);
  void on_paused(Slot& at);
  void reject_cycle(const Dependencies& all);
  void try_start_waiting();
  void start_program(Slot& at);
  void on_prechecked(Slot& at, std::optional<FailureReason> failure);
  void start(Slot& at, Activity how);
  void on_initialized(Slot& at, std::optional<FailureReason> failure);
  void on_start_failed(Slot& at, FailureReason failure, bool rolled_back);
  void start_queued_change(Slot& at);

  // The time that a program has for its start (service_registry_programs.cpp).
  void limit_start(Slot& at);
  void end_start(Slot& at, std::optional<FailureReason>& failure);
  [[nodiscard]] bool recovery_takes(Slot& at, const ServiceOffer& offer);
  [[nodiscard]] bool restart_recovery(Slot& at);

  // A program's return to the version before (service_registry_programs.cpp).
  static void note_predecessor(Slot& at);
  [[nodiscard]] bool return_to_predecessor(Slot& at, const FailureReason& crash);

  // The switch to the candidate.
  void switch_to_candidate(Slot& at, bool rolled_back);
  void reject_for_state(Slot& at, FailureReason failure);
  void record_switch(Slot& at, bool rolled_back);
  void remember_program(Slot& at);
  void watch_process(Slot& at);
  void end_before_serving(Slot& at, std::unique_ptr<LiveService> before);
  void finish_switch(const std::string& folder, std::uint64_t number);
  void retire_program(Slot& at, std::unique_ptr<LiveService> before);

  // Stopping the running version first.
  void halt_for_update(Slot& at);
  void halt_running(Slot& at);
  void on_halted(Slot& at, LiveService::End end);
  void roll_back(Slot& at, FailureReason reason);
  void restart_halted(Slot& at, Activity how);
  [[nodiscard]] std::optional<FailureReason> recreate_halted(Slot& at);

  // Crashes and retries.
  void on_process_exit(const std::string& folder, std::uint64_t number, std::string why);
  void replace_crashed(Slot& at);
  void retry(Slot& at);
  void renew(Slot& at, const Slot::Version& version, Origin origin);

  // Stopping for good.
  void stop_service(Slot& at);
  void on_stopped(const std::string& folder);
  void finish_stop(Slot& at);
  void erase(Slot& at);
  void stop_next();

  ServiceDependencies& dependencies_;
  Executor& executor_;
  Log& log_;
  std::function<void(const std::string& folder)> reload_folder_;
  bool is_stopping_ = false;

  // Each of these uses only members that are declared before it.
  SlotTable slots_;
  ServicePublisher publisher_;
  ProgramListings listings_;
  LiveVersions versions_;
  ServiceFailures failures_;
  DependencyWaits waits_;
  NameClaims name_claims_;
  ReloadPause pause_;
  CallFinisher finisher_;
  SettingsChanges settings_changes_;
  FolderReports folder_reports_;
  ProgramShutdown shutdown_;
  StartLimits start_limits_;

  Job on_stopped_;
};

}  // namespace p2p
