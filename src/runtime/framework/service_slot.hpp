// ServiceSlot: the state that ServiceRegistry keeps for one folder: the running generation, its successor,
// and what is reported about them.
//
// `status` is what callers and operators see; `activity` is what happens to the next version meanwhile:
//
//   idle ──▶ waiting ──▶ starting ──▶ idle                   a new version; it waits for its dependencies
//               ├──▶ pausing ──▶ starting ──▶ switching ──▶ idle   ... while the running version takes no new calls
//               └──▶ halting ──▶ starting ──▶ idle           ... with reload = "stop-first"
//                       │            ▼ initialize() failed
//                       └──────▶ rolling_back ──▶ idle       the previous version starts again
//   idle ──▶ restarting ──▶ starting ──▶ idle                the operator restarts the service
//   idle ──▶ stopping ──▶ idle                               the folder was removed or is disabled
//
// If calls are running, `finishing` comes before halting and restarting. `pausing` also covers the look at the data folder, which
// decides whether the running version ends first although its settings do not ask for that.
//
// `candidate` exists while waiting, halting, starting and rolling_back, `halted` while halting, restarting
// and (after a reload that stops first) starting. What arrives meanwhile waits in `queued`, or in `order`.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "framework/live_service.hpp"
#include "framework/program_listing.hpp"
#include "framework/service_settings.hpp"
#include "registry/live_call.hpp"

namespace p2p {

/// A loaded version of a service with the operator's settings.
struct ServiceOffer {
  std::unique_ptr<ServiceInstance> instance;
  ServiceSettings settings;
  enum class Origin {
    folder,
    restart,  ///< of a program, by the operator
    renewal  ///< of a program, after a crash or for changed variables; what is reported about the folder stays
  };
  Origin origin = Origin::folder;
};

struct ServiceSlot {
  enum class Activity {
    idle,        ///< nothing changes: it serves, or it has failed or stopped
    waiting,     ///< the candidate waits for the services it depends on
    pausing,     ///< new calls wait, running ones finish; then the candidate starts
    switching,   ///< the new version is ready and gets the calls that wait as soon as the old one has ended
    finishing,   ///< the running version finishes its calls; then halting, or restarting without a candidate
    halting,     ///< the running version ends first (reload = "stop-first"), then the candidate starts
    restarting,  ///< the running version ends, then a new object of the same code starts
    starting,    ///< the candidate's initialize() runs
    rolling_back,  ///< the same, of the previous version, because its successor has failed
    stopping       ///< the running version ends for good; nothing may start before that
  };
  /// What the folder and the operator want of the service.
  enum class Order {
    run,
    disable,  ///< stop it and show it as `stopped`
    remove    ///< stop it and forget it: the folder is gone
  };
  /// Why an exclusive service does not start.
  enum class Lease {
    none,
    awaited,   ///< `step` has the reason
    elsewhere  ///< another node is to run it; it is shown as `stopped`
  };
  /// New settings that the running version is taking over.
  struct SettingsChange {
    /// Arrived meanwhile, with the digest of the folder's contents.
    std::optional<std::pair<ServiceSettings, std::string>> next;
  };
  /// See CallFinisher.
  struct Finishing {
    Instant paused_at{};
    int rounds = 0;
    std::set<LiveCall::Id> long_calls;   ///< of the latest round
    std::set<std::string> held_methods;  ///< as in ServiceEntry
  };

  std::string folder, service;
  std::string refused_name;  ///< the service's name, which another folder has; `service` is the folder's then
  bool is_renamed = false;   ///< NameClaims::report_renamed
  std::string copy_of;  ///< the removed folder that had `refused_name`; this one then waits for the operator
  ServiceStatus status = ServiceStatus::starting;
  Activity activity = Activity::idle;
  Order order = Order::run;
  Lease lease = Lease::none;
  std::string disabled_reason;  ///< with Order::disable
  std::string step;
  std::unique_ptr<LiveService> running, candidate;
  std::unique_ptr<ServiceOffer> queued;  ///< arrived while another version was being processed
  /// The previous generation after a reload that stops it first. Kept until its successor runs; if that
  /// fails, this one is started again.
  std::unique_ptr<LiveService> halted;
  GenerationPtr held_generation;  ///< the previous one, while calls wait for its successor
  bool is_paused = false;         ///< calls wait although `running` exists
  Value handed_over_state;        ///< state that the previous version handed over
  std::optional<SettingsChange> applying;
  std::shared_ptr<Finishing> finishing;  ///< with Activity::finishing
  std::optional<FailureReason> reason, update_reason;
  std::string offered_content;  ///< hash of the last offer; empty if a later load has failed before its offer
  std::string served_content,
      earlier_content;             ///< hashes of the last version that ran, and of the one before it
  std::string problem;             ///< in the folder, which does not keep the service from running
  std::string program;             ///< digest of its files; empty for the built-in service
  bool has_data = false;           ///< its data folder had files at the last look
  bool is_data_disk_full = false;  ///< likewise; only known for a service with its own account
  bool has_page = false;           ///< the folder has a page for browsers
  bool pending = false;            ///< the folder has changed and waits for the operator's reload
  std::string loaded_at;
  std::vector<Instant> failures;               ///< times of failed starts
  ServiceSettings::Restart restart_policy;     ///< limits for retries
  std::chrono::milliseconds start_timeout{0};  ///< of one start
  std::size_t transient_failures = 0;  ///< in a row, for causes that pass by themselves (transient_error.hpp)
  /// It has used up its quick retries, or its process never started. Stays set during later tries, until one succeeds.
  bool has_given_up = false;
  Executor::TimerId retry = 0;
  WallTime retry_at{};
  bool is_retry = false;  ///< the next version offered is the retry that was requested
  Instant waiting_since{};
  bool has_waited_long = false;   ///< the candidate has waited for 30 s; the node counts as ready without it
  std::string remote_dependency;  ///< where a missing dependency runs instead, and the remedy; or empty
  std::uint64_t restarts = 0;     ///< by the operator, and retries of failed starts
  /// services that it waited for when it failed because of a dependency cycle
  std::vector<std::string> dependency_cycle;

  // For programs.
  struct Version {
    ServiceInstance::Factory make;
    ServiceSettings settings;
  };
  std::unique_ptr<Version> last_good;  ///< ran last; it is started again after a failure
  Instant running_since{};
  Instant next_move{};  ///< the earliest restart for a new address
  struct Crash {
    Instant at;
    std::string message, content;  ///< the content hash of its version
    Value config;
  };
  /// Also of other services in a process of their own, and the failed start of a program that has never run.
  std::unique_ptr<Crash> last_crash;
  /// The version that `running` has replaced. It serves again if `running` exits while it lingers.
  struct Predecessor {
    std::uint64_t number = 0;
    std::string loaded_at;
    ServiceOffer::Origin replaced_by = ServiceOffer::Origin::folder;
    std::function<void(const FailureReason&)> on_refusal;  ///< of that update
  };
  std::optional<Predecessor> predecessor;
  /// The start of a program. It is kept until the next attempt if it has run out of time.
  struct Start {
    std::string content, version;  ///< its content hash, and its program_version
    StartLimit limit;
    Instant began{};
  };
  std::optional<Start> program_start;
  ServiceOffer::Origin origin = ServiceOffer::Origin::folder;  ///< of the last candidate
  bool is_program = false;                                     ///< the last candidate
  bool folder_differs = false;                                 ///< from the running version
  std::function<void(const FailureReason&)> on_refusal;  ///< of the changed variables that the candidate has
  std::size_t ending_versions = 0;                       ///< replaced versions that linger or are stopping
  std::optional<ProgramListing> detached;                ///< it keeps running, while the node stops

  /// Whether some version of the service exists, running or not.
  [[nodiscard]] bool is_occupied() const noexcept {
    return running != nullptr || candidate != nullptr || halted != nullptr;
  }
  /// Whether the running version has to end before one with these settings starts: because of either's settings, or because
  /// two versions would write to the same files or to separate states.
  [[nodiscard]] bool stops_before(const ServiceSettings& next) const;
  /// Whether the settings alone demand that. Its running timers are cancelled then, instead of being awaited.
  [[nodiscard]] bool asks_to_stop_before(const ServiceSettings& next) const;
  /// Whether calls may name the folder instead of the service.
  [[nodiscard]] bool is_called_by_folder() const noexcept;
  /// Whether nothing is in progress, so that the reported state is final until something happens.
  [[nodiscard]] bool is_idle() const noexcept {
    return activity == Activity::idle && queued == nullptr && !applying && ending_versions == 0;
  }
  /// Whether the previous version is being stopped to make room for another one.
  [[nodiscard]] bool is_halting() const noexcept {
    return activity == Activity::halting || activity == Activity::restarting ||
           activity == Activity::switching;
  }
  /// Whether an update or a restart is delayed by calls of the running version; `step` names them.
  [[nodiscard]] bool waits_for_long_calls() const noexcept {
    return finishing != nullptr && !finishing->long_calls.empty();
  }
  /// Whether the candidate's initialize() runs.
  [[nodiscard]] bool is_initializing() const noexcept {
    return activity == Activity::starting || activity == Activity::rolling_back;
  }
  /// Whether nothing serves, and a program that has run with the same files and variables is starting, or is about to get
  /// more time for that. This can take hours, so a change does not wait for it.
  [[nodiscard]] bool is_recovering() const noexcept {
    return running == nullptr && program_start && program_start->limit.has_run;
  }
  /// Whether it has failed, and is starting only because it is being tried again.
  [[nodiscard]] bool is_tried_again() const noexcept {
    return status == ServiceStatus::starting && has_given_up && reason.has_value();
  }
  /// Whether it is recovering, or is starting a program that declares a warm-up, which can take as long.
  [[nodiscard]] bool has_long_start() const {
    return is_recovering() ||
           (program_start && is_initializing() && candidate->settings().health.warm_up.count() > 0);
  }
  /// Of the program that is to get new requests, if it has a port. HealthChecker knows whether it is healthy.
  [[nodiscard]] std::optional<ProgramListing> listing() const;
  /// The last one, if the version that runs now has the same files and variables; otherwise null.
  [[nodiscard]] const Crash* crash_of_running_version() const;
  /// Queues `offer`, replacing one that was queued before.
  void queue(ServiceOffer offer);
  /// The JSON of GET /local/services for this service.
  [[nodiscard]] Value describe(std::string_view node_id) const;
};

}  // namespace p2p
