// ServiceRegistry: the services of this node and their states: running, starting, failed and why; the order
// of start and stop; reloads.
//
// hosting delivers a ServiceInstance for each folder. On a reload the new generation starts while the old one
// serves; new calls switch over in one step, and a version that fails to start never replaces a working one.
//
// Threads: the main loop.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"
#include "framework/dependencies.hpp"
#include "framework/live_service.hpp"
#include "framework/service_slot.hpp"

namespace p2p {

class CatalogueView;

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
  /// Something in the folder that does not keep the service from running; empty: nothing any more.
  void report_problem(const std::string& folder, std::string problem);
  /// A digest of the folder's program as it was loaded last, by which nodes compare theirs.
  void report_program(const std::string& folder, std::string digest);
  /// Whether the folder has a page for browsers.
  void report_page(const std::string& folder, bool has_page);
  /// Makes the service of this folder interchangeable, whatever its settings say.
  void set_interchangeable(const std::string& folder, bool is_so);
  /// After restart.max_failures the service of this folder is `failed`, but is still tried every 30 s. The folder need
  /// not exist yet, and its service may have failed already.
  void set_always_retried(const std::string& folder, bool is_so);
  /// The same for all services.
  void set_all_retried(bool is_so);
  /// The folder had another name before, so it is no copy of the one that seems to be removed.
  void report_renamed(const std::string& folder);
  /// All that is wrong in the services folder and belongs to no service. New ones are logged.
  void report_folder_problems(std::vector<std::string> problems);
  [[nodiscard]] const std::vector<std::string>& folder_problems() const noexcept { return folder_problems_; }
  /// How many services are being compiled, or were since the compilers last had nothing to do.
  struct Compiling {
    std::size_t done = 0, total = 0;
  };
  void report_compiling(Compiling progress) noexcept { compiling_ = progress; }
  [[nodiscard]] Compiling compiling() const noexcept { return compiling_; }
  /// The service's process does not start. If it ran before it is retried, since the cause may be temporary.
  void report_start_failure(const std::string& folder, FailureReason reason);
  /// The folder was removed: stops its service.
  void remove(const std::string& folder);
  /// The service is disabled: stops it and shows it as `stopped` with `why`.
  void disable(const std::string& folder, std::string why, ServiceSlot::Lease lease = {});
  /// Called when a service has stopped after `remove` or `disable`.
  std::function<void(const std::string& folder)> on_withdrawn;
  /// The folder has changed, but the service is reloaded only on the operator's command.
  void mark_pending(const std::string& folder);
  /// Only the settings of a running service have changed. False when they cannot be applied without a reload,
  /// or the service is not running: then offer it again. `content` is the digest of the folder's contents,
  /// for the audit log.
  [[nodiscard]] bool apply(const std::string& folder, ServiceSettings settings, std::string content);
  /// Adds the values of `vars` to the settings of each version that is offered or applied, or says why it cannot run.
  std::function<std::optional<FailureReason>(const std::string& folder, const std::string& service,
                                             ServiceSettings&)>
      add_vars;
  /// Gives a service that is running and idle another `config`. What is reported about its folder stays.
  void change_config(const std::string& folder, Value config,
                     std::function<void(const FailureReason&)> on_refusal);

  /// The last reload has failed for a reason that is gone, and was not in the folder: its failure is no longer reported.
  void forget_failed_update(const std::string& folder);

  /// Stops the service and starts it again with a new object of the same code; calls wait meanwhile. A script is
  /// loaded again instead. False when it is not running or is being reloaded.
  [[nodiscard]] bool restart(const std::string& folder);
  /// The operator wants the service of this folder, also when it is a copy of one that was removed.
  void allow_copy(const std::string& folder);
  /// Requests that the folder's service is loaded again.
  void request_reload(const std::string& folder) {
    if (hooks_.reload_folder && !stopping_) hooks_.reload_folder(folder);
  }

  // Programs (service_registry_programs.cpp).
  /// The folder has the running version, which was adopted and can now be started again.
  void confirm_program(const std::string& folder);
  /// Whether any version of a program has yet to end.
  [[nodiscard]] bool has_programs() const;
  /// By service. A program that outlives the node stays listed while the node stops. Changes call `any_changed`.
  [[nodiscard]] std::map<std::string, ProgramListing> listings() const;
  /// Runs `done` once proxies know the current `listings`, or after a time limit. Unset: there are none to wait for.
  std::function<void(Job done)> confirm_listings;
  /// By node: why its proxies may lack the current `listings`.
  using StaleProxies = std::map<std::string, std::string>;
  std::function<StaleProxies()> stale_proxies = [] { return StaleProxies(); };
  /// Empty if there are none.
  [[nodiscard]] std::string stale_proxies_text() const;
  /// The same, but also empty unless `service` is a listed program.
  [[nodiscard]] std::string proxy_problem(std::string_view service) const;
  /// Sends each program its `endpoints_signal`. One that is starting gets it when it is ready.
  void signal_endpoints_changed();
  /// Whether a program with an `endpoints_signal` is loaded.
  [[nodiscard]] bool needs_endpoints() const;
  /// Called before such a program starts, since it needs the files.
  std::function<void()> prepare_endpoints;
  /// Restarts programs that listen on another address than the one that proxies are given. Call it regularly.
  void follow_address(const Endpoint& address);
  /// Before a reboot: unlists all programs, lets them linger and stops them. None starts until `resume_programs`.
  void stop_programs(Job done);
  void resume_programs();
  [[nodiscard]] bool is_stopped_for_reboot(const std::string& folder) const {
    return held_programs_.contains(folder);
  }
  /// Before `stop_all`, while other nodes can still ask this one: unlists the programs that end with the node, and runs
  /// `done` when they have lingered; at once if there are none.
  void unlist_programs(Job done);

  [[nodiscard]] CallRunner& home_runner() noexcept { return dependencies_.runner; }

  /// Stops every service, dependents first; `done` runs when all have ended. No service can be added
  /// afterwards.
  void stop_all(Job done);
  [[nodiscard]] bool is_stopping() const noexcept { return stopping_; }
  /// The longest `timeouts.stop` of the versions that have not ended yet.
  [[nodiscard]] std::chrono::milliseconds longest_stop_timeout() const;

  /// True once no service is starting any more; one that has waited 30 s for a dependency does not count.
  [[nodiscard]] bool is_settled() const;
  [[nodiscard]] std::size_t count(ServiceStatus status) const;
  [[nodiscard]] std::size_t leaked() const noexcept { return leaked_; }

  /// The JSON of GET /local/services: name -> {status, info, methods, ...}.
  [[nodiscard]] Value describe() const;
  /// The same of one service, or null.
  [[nodiscard]] Value describe(std::string_view name) const;
  /// The folder of the service with this name; null when there is none.
  [[nodiscard]] const ServiceSlot* find(std::string_view service) const { return slot_of(service); }
  [[nodiscard]] const ServiceSlot* find_folder(std::string_view folder) const;
  [[nodiscard]] std::vector<std::string> names() const;
  /// The folders whose service is running.
  [[nodiscard]] std::vector<const ServiceSlot*> running() const;
  /// Whether a loaded service waits for the one with this name.
  [[nodiscard]] bool is_awaited(std::string_view service) const;
  /// Tells services that wait for a dependency when only other nodes have it. Call it regularly.
  void explain_waits(const CatalogueView& cluster);
  void on_folder_changed(std::function<void(const std::string& folder)> handler) {
    hooks_.folder_changed = std::move(handler);
  }

 private:
  using Slot = ServiceSlot;
  using Activity = Slot::Activity;
  using Order = Slot::Order;
  using Origin = ServiceOffer::Origin;

  Slot& slot(const std::string& folder);
  [[nodiscard]] Slot* slot_of(std::string_view service) const;
  [[nodiscard]] bool is_running(std::string_view service) const;
  void make_candidate(Slot& slot, ServiceOffer offer);
  [[nodiscard]] Slot* rival_of(const Slot& slot, std::string_view name) const;
  void refuse_name(Slot& slot, const Slot& holder, const std::string& name);
  void rename(Slot& slot, const std::string& name);
  void take_name(Slot& slot, Slot& holder, ServiceOffer offer);
  void offer_free_name(const std::string& name, const std::string& removed = {});
  void hold_back(Slot& slot);
  void refuse_copies(const Slot& holder);
  [[nodiscard]] std::unique_ptr<LiveService> make_live(ServiceOffer offer);
  void try_start(Slot& slot);
  void show_wait(Slot& slot, const std::vector<std::string>& missing);
  void end_short_wait(const std::string& folder, std::uint64_t candidate);
  void start(Slot& slot, Activity how);
  void try_start_waiting();
  void reject_cycle(const Dependencies& all);
  void cancel_retry(Slot& slot);
  void on_initialized(Slot& slot, std::optional<FailureReason> failure);
  void switch_to_candidate(Slot& slot, bool rolled_back);
  void pause_running(Slot& slot);
  void start_after_calls(const std::string& folder, std::uint64_t candidate, Instant since);
  void start_after_timers(const std::string& folder, std::uint64_t candidate, Instant since);
  [[nodiscard]] Slot* pausing_slot(const std::string& folder, std::uint64_t candidate) const;
  void resume_calls(Slot& slot);
  void end_before_serving(Slot& slot, std::unique_ptr<LiveService> before);
  void finish_switch(const std::string& folder, std::uint64_t number);
  void reject(Slot& slot, FailureReason reason);
  void schedule_restart(Slot& slot, FailureReason reason);
  [[nodiscard]] bool is_always_retried(const Slot& slot) const;
  [[nodiscard]] std::string final_failure_text(const Slot& slot) const;
  void update_slow_retry(Slot& slot);
  [[nodiscard]] std::vector<LiveService*> live_versions() const;
  void try_again(Slot& at, std::chrono::milliseconds pause);
  void on_process_exit(const std::string& folder, std::uint64_t number, std::string why);
  void retire(std::unique_ptr<LiveService> live, bool cleanup, Job then);
  void start_queued_change(Slot& slot);
  void stop_service(Slot& slot);
  void finish_stop(Slot& slot);
  void notify_changed(const Slot& slot);
  [[nodiscard]] std::optional<FailureReason> hand_over_state(Slot& slot, LiveService& from, LiveService& to);
  [[nodiscard]] std::optional<FailureReason> restore_state(Slot& slot, LiveService& to);
  void halt_after_calls(Slot& at);
  void wait_for_short_calls(Slot& at);
  void wait_for_long_calls(Slot& at, const std::vector<LiveCall>& calls);
  void check_calls_later(Slot& at);
  void collect_calls(Slot& at, std::size_t side, std::vector<LiveCall> calls);
  void check_calls(Slot& at, const std::vector<LiveCall>& calls);
  void replace_crashed(Slot& at);
  static void end_finishing(Slot& at);
  void cancel_finishing(Slot& at);
  void halt_running(Slot& at);
  void on_halted(Slot& slot, LiveService::End end);
  void roll_back(Slot& slot, FailureReason reason);
  void restart_halted(Slot& slot, Activity how);
  void on_settings_applied(Slot& slot, const std::string& content, std::optional<FailureReason> failure);
  void apply_next(Slot& slot, const Slot::SettingsChange& ended);
  void publish(Slot& slot, ServiceStatus status);
  void stop_next();
  void on_stopped(const std::string& folder);
  void unlist(LiveService& live);
  [[nodiscard]] bool discard_if_running(Slot& at, const ServiceOffer& offer);
  void start_program(Slot& at);
  void on_prechecked(Slot& at, std::optional<FailureReason> failure);
  void retire_program(Slot& at, std::unique_ptr<LiveService> before);
  void renew(Slot& at, const Slot::Version& version, Origin origin);
  void remember_program(Slot& at);
  [[nodiscard]] std::optional<std::chrono::milliseconds> quick_restart(const Slot& at) const;
  [[nodiscard]] bool is_relay_in_use(const LiveService* live) const;
  void hold_program(const std::string& folder);
  void wait_until(std::function<bool()> condition, Job then);
  void erase(Slot& slot);
  [[nodiscard]] std::vector<std::string> missing_dependencies(const Slot& slot) const;
  [[nodiscard]] Dependencies declared_dependencies() const;

  MethodRegistry& methods_;
  ServiceDependencies& dependencies_;
  Executor& executor_;
  Log& log_;
  ServiceTimeouts times_;
  LiveService::Quiesce quiesce_;
  Hooks hooks_;
  std::map<std::string, std::unique_ptr<Slot>, std::less<>> slots_;
  std::vector<std::unique_ptr<LiveService>> retiring_, leaked_services_;
  std::vector<std::string> folder_problems_;
  std::set<std::string> interchangeable_, always_retried_, held_programs_;  // folders
  bool are_all_retried_ = false, are_programs_held_ = false;
  Compiling compiling_;
  std::uint64_t next_number_ = 1;
  std::size_t leaked_ = 0;
  Job on_stopped_;
  bool stopping_ = false;
};

}  // namespace p2p
