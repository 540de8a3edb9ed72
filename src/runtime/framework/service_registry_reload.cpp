// How a new version of a service replaces the running one, or fails to; see service_registry.cpp.
//
// Usually the old version is paused while the new one starts (ReloadPause); with "overlap" it serves meanwhile.
// With "stop-first" and at a restart, the old version finishes its calls (CallFinisher) and is halted. It keeps its
// code and hands over its state, new calls wait, and if the successor fails it is started again. A service that has
// data or a hand_over() stops first too (ServiceSlot::stops_before), but its running timers may finish, as in a pause.
//
// A program gets its requests from proxies, so it cannot be paused (ProgramListings):
//
//   automatic port   start the new version, switch, retire the old one
//   otherwise        precheck the new version, halt the old one, start; if that fails, start the old one again
#include <algorithm>

#include <fmt/format.h>

#include "base/files/free_room.hpp"
#include "base/files/transient_error.hpp"
#include "framework/handed_state.hpp"
#include "framework/poll_until.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds holder_check{50};  // while the folder that must give up the name is busy
constexpr std::chrono::seconds old_version_wait{5};    // for its cleanup()

/// Why the slot's service cannot have this name, or empty.
std::string service_name_problem(const ServiceSlot& at, const std::string& name, bool is_builtin) {
  if (!is_service_name(name))
    return "'" + name + "' is not a valid service name: it must match [a-z][a-z0-9_-]{0,63}";
  if (name == "system" && !is_builtin)
    return "the name system belongs to the built-in service; choose another service name";
  if (at.running != nullptr && at.service != name)
    return "the service is now named " + name + "; to rename it, remove the folder, then add it again";
  return {};
}

/// On a full disk, the running version could not save its data, and neither it nor the new one could start.
std::optional<FailureReason> lack_of_room(const ServiceSlot& at, const Result<std::string>& data_dir) {
  std::string trouble = data_dir ? disk_error(*data_dir, room_to_start) : data_dir.error().message();
  if (trouble.empty() && at.is_data_disk_full) trouble = "its data folder: No space left on device";
  if (trouble.empty()) return std::nullopt;
  return FailureReason{"load", "it was not stopped, because it might not start again: " + trouble, {}, 0, 0,
                       {}};
}

void add_port_conflict_hint(const ServiceSlot& at, FailureReason& failure) {
  if (at.running != nullptr && !at.is_program &&
      failure.message.find("ddress already in use") != std::string::npos)
    failure.message +=
        "; if the running version holds the port, set `reload = \"stop-first\"` in service.toml";
}

void log_serving_version(const ServiceSlot& at, bool is_reload, Log& log) {
  const auto& methods = at.running->generation()->methods();
  const auto open =
      std::count_if(methods.begin(), methods.end(), [](const MethodEntry* m) { return m->is_public; });
  if (const ProgramProcess process = at.running->instance().program(); process.pid != 0)
    log.info("Registry", "{}: running as pid {}{}", at.service, process.pid,
             process.port == 0 ? "" : fmt::format(" on port {}", process.port));
  else
    log.info("Registry", "{}: {} {}, {} public{}{}", at.service, methods.size(),
             methods.size() == 1 ? "method" : "methods", open, is_reload ? ", reloaded" : "",
             at.folder == at.service ? std::string() : ", from the folder " + at.folder);
  for (const MethodEntry* method : methods) log.debug("Registry", "registered {}", method->path);
}

}  // namespace

// ---------------------------------------------------------------- the candidate

void ServiceRegistry::offer(const std::string& folder, std::unique_ptr<ServiceInstance> instance,
                            ServiceSettings settings) {
  if (is_stopping_) {
    instance->unload();
    return;
  }
  if (shutdown_.are_programs_held() && settings.process.program) {
    instance->unload();
    return shutdown_.hold_program(folder);
  }
  Slot& at = slots_.get_or_add(folder);
  at.order = Order::run;
  at.lease = {};
  failures_.cancel_retry(at);
  // something has changed: count the failures from zero
  if (!std::exchange(at.is_retry, false)) {
    at.failures.clear();
    at.has_given_up = false;
  }
  finisher_.cancel_finishing(at);
  at.offered_content = instance->content_hash();
  ServiceOffer offer{std::move(instance), std::move(settings)};
  if (recovery_takes(at, offer)) return;
  if (at.activity == Activity::idle && at.queued == nullptr) return make_candidate(at, std::move(offer));
  at.queue(std::move(offer));
  // a candidate that only waits for dependencies is replaced at once
  if (at.activity == Activity::waiting) start_queued_change(at);
}

void ServiceRegistry::make_candidate(Slot& at, ServiceOffer offer) {
  const std::string name = offer.instance->name();
  const bool is_builtin = offer.instance->isolation() == "builtin";
  at.origin = offer.origin;
  at.is_program = offer.settings.process.program.has_value();
  if (const std::string problem = service_name_problem(at, name, is_builtin); !problem.empty()) {
    offer.instance->unload();
    return failures_.reject(at, FailureReason{"load", problem, {}, 0, 0, {}});
  }
  if (Slot* holder = name_claims_.rival_of(at, name)) return take_name(at, *holder, std::move(offer));
  if (!at.copy_of.empty() && at.refused_name == name) {
    offer.instance->unload();
    return name_claims_.hold_back_copy(at);
  }
  name_claims_.grant_name(at, name);
  prepare_candidate(at, name, std::move(offer));
}

/// Decides which of two folders gets the name, and hands the running version over:
///   1. A copy of a folder serves, and then the folder with precedence is loaded.
///   2. If the copy is busy starting or stopping, the offer is queued and tried again shortly.
///   3. The running version moves to the new slot, and the copy is refused the name.
///   4. That version serves until the offered one has started, as in a reload.
void ServiceRegistry::take_name(Slot& at, Slot& holder, ServiceOffer offer) {
  const std::string name = offer.instance->name();
  if (!NameClaims::has_precedence(at.folder, holder.folder, name)) {
    offer.instance->unload();
    return name_claims_.refuse_name(at, holder, name);
  }
  if (!holder.is_idle() || holder.candidate != nullptr) {
    at.queue(std::move(offer));
    executor_.post_at(executor_.clock().now() + holder_check, [this, folder = at.folder] {
      Slot* const found = slots_.of_folder(folder);
      if (found != nullptr && found->activity == Activity::idle) start_queued_change(*found);
    });
    return;
  }
  failures_.cancel_retry(holder);
  at.running = std::move(holder.running);
  if (at.running != nullptr) watch_process(at);
  name_claims_.rename(at, name);
  name_claims_.refuse_name(holder, at, name);
  if (at.running != nullptr) publisher_.publish(at, ServiceStatus::running);
  make_candidate(at, std::move(offer));
}

/// The slot has the name. Makes the offer its candidate, unless it cannot run or is running already.
void ServiceRegistry::prepare_candidate(Slot& at, const std::string& name, ServiceOffer offer) {
  at.dependency_cycle.clear();
  at.restart_policy = offer.settings.restart;
  at.start_timeout = offer.settings.start;
  if (auto missing = fill_in_vars(at, name, offer)) {
    offer.instance->unload();
    if (offer.origin == Origin::folder) at.folder_differs = true;
    at.program_start.reset();
    return failures_.reject(at, *std::move(missing));
  }
  if (discard_if_running(at, offer)) return;
  at.candidate = versions_.create(std::move(offer));
  if (auto failure = at.candidate->prepare()) {
    versions_.retire(std::move(at.candidate), false, {});
    return failures_.reject(at, *std::move(failure));
  }
  waits_.begin_wait(at);
  try_start(at);
}

/// Adds the variables to the offer's settings, or returns why the version cannot run.
std::optional<FailureReason> ServiceRegistry::fill_in_vars(Slot& at, const std::string& name,
                                                           ServiceOffer& offer) {
  std::optional<FailureReason> missing;
  if (settings_changes_.add_vars) missing = settings_changes_.add_vars(at.folder, name, offer.settings);
  if (offer.instance->was_started_with(offer.settings.config)) return missing;
  // An adopted program was started with other values. It serves until the change of its variables replaces it.
  offer.settings.config = Value::object();
  return std::nullopt;
}

/// Avoids a needless restart of a program, which could interrupt its service:
///   1. An update fails, and the old version keeps running.
///   2. The folder is restored, so it offers the version that is running.
///   3. That offer is discarded, and the failed update is no longer reported.
bool ServiceRegistry::discard_if_running(Slot& at, const ServiceOffer& offer) {
  if (offer.origin != Origin::folder) return false;
  const bool is_same = at.is_program && at.running != nullptr && at.running->settings() == offer.settings &&
                       at.running->instance().content_hash() == offer.instance->content_hash();
  if (!std::exchange(at.folder_differs, !is_same) || !is_same) return false;
  offer.instance->unload();
  at.update_reason.reset();
  at.step.clear();
  publisher_.notify_changed(at);
  return true;
}

void ServiceRegistry::try_start(Slot& at) {
  const Dependencies all = waits_.declared_dependencies();
  if (!find_cycle(all, at.service).empty()) return reject_cycle(all);
  if (const auto waits_for = waits_.missing_dependencies(at); !waits_for.empty())
    return waits_.continue_wait(at, waits_for);
  at.is_data_disk_full = false;
  if (at.running == nullptr || !look_for_data || at.candidate->settings().is_stateless)
    return replace_running(at);
  at.activity = Activity::pausing;
  at.step = "look for data";
  look_for_data(at.folder, [this, folder = at.folder, number = at.candidate->number()] {
    Slot* const slot = slots_.pausing_for(folder, number);
    if (slot == nullptr) return;
    if (slot->queued != nullptr) return start_queued_change(*slot);
    replace_running(*slot);
  });
}

/// Starts the candidate in the way that the running version allows, if there is one.
void ServiceRegistry::replace_running(Slot& at) {
  if (at.is_program) return start_program(at);
  if (at.running == nullptr) return start(at, Activity::starting);
  if (at.stops_before(at.candidate->settings())) return finisher_.halt_after_calls(at);
  if (at.candidate->settings().reload != ReloadMode::overlap) return pause_.pause_running(at);
  start(at, Activity::starting);
}

void ServiceRegistry::on_calls_finished(Slot& at) {
  if (at.candidate == nullptr) return halt_running(at);
  if (at.asks_to_stop_before(at.candidate->settings())) return halt_for_update(at);
  CallFinisher::end_finishing(at);
  pause_.pause_running(at);
}

void ServiceRegistry::on_paused(Slot& at) {
  if (!at.stops_before(at.candidate->settings())) return start(at, Activity::starting);
  halt_for_update(at);
}

/// Rejects every service that is part of a dependency cycle: none of them can start first.
void ServiceRegistry::reject_cycle(const Dependencies& all) {
  for (const auto& [folder, slot] : slots_) {
    const std::string cycle = find_cycle(all, slot->service);
    if (cycle.empty() || slot->activity != Activity::waiting) continue;
    slot->activity = Activity::idle;
    slot->dependency_cycle = waits_.missing_dependencies(*slot);
    versions_.retire(std::move(slot->candidate), false, {});
    failures_.reject(*slot, {"dependencies", "circular dependency: " + cycle, {}, 0, 0, {}});
  }
}

/// A service has started. Others may have waited for it, or failed because of a cycle that is now gone.
void ServiceRegistry::try_start_waiting() {
  std::vector<std::string> folders, opened;
  for (const auto& [folder, slot] : slots_) {
    if (slot->activity == Activity::waiting) folders.push_back(folder);
    if (std::any_of(slot->dependency_cycle.begin(), slot->dependency_cycle.end(),
                    [&](const std::string& name) { return slots_.is_running(name); }))
      opened.push_back(folder);
  }
  if (reload_folder_ && !is_stopping_)
    for (const std::string& folder : opened) {
      slots_.of_folder(folder)->dependency_cycle.clear();
      reload_folder_(folder);
    }
  for (const std::string& folder : folders)
    if (Slot* const found = slots_.of_folder(folder);
        found != nullptr && found->activity == Activity::waiting)
      try_start(*found);
}

/// If two versions of the program may not run together:
///   1. Wait until the versions that were replaced earlier have ended.
///   2. Precheck an update while the running version still serves.
///   3. `on_prechecked` halts the running version, and the candidate starts afterwards.
void ServiceRegistry::start_program(Slot& at) {
  LiveService& next = *at.candidate;
  if (listings_.prepare_endpoints && reads_endpoints(&next)) listings_.prepare_endpoints();
  const bool may_overlap = next.settings().reload == ReloadMode::overlap &&
                           !next.instance().around_initialize && !at.stops_before(next.settings()) &&
                           (!at.has_data || next.settings().is_stateless);
  if (may_overlap) return start(at, Activity::starting);
  at.activity = Activity::pausing;
  at.step = "stop the previous version";
  const auto pausing = [this, folder = at.folder, number = next.number()] {
    return slots_.pausing_for(folder, number);
  };
  const auto is_alone = [pausing] { return pausing() == nullptr || pausing()->ending_versions == 0; };
  const auto checked = [this, pausing](std::optional<FailureReason> failure) {
    if (Slot* const slot = pausing()) on_prechecked(*slot, std::move(failure));
  };
  poll_until(executor_, is_alone, [pausing, checked] {
    Slot* const slot = pausing();
    if (slot == nullptr || slot->running == nullptr || slot->origin != Origin::folder)
      return checked(std::nullopt);
    slot->candidate->precheck(slot->running->instance().program().port, checked);
  });
}

void ServiceRegistry::on_prechecked(Slot& at, std::optional<FailureReason> failure) {
  if (at.queued != nullptr) return start_queued_change(at);  // one interruption instead of two
  if (failure) return on_initialized(at, std::move(failure));
  if (at.running == nullptr) return start(at, Activity::starting);
  if (at.origin == Origin::folder || at.on_refusal) return halt_for_update(at);
  halt_running(at);
}

/// `how`: starting or rolling_back.
void ServiceRegistry::start(Slot& at, Activity how) {
  // An earlier version may have handed over its state to successors that have all failed: this one gets it.
  if (at.running == nullptr && at.halted == nullptr && !transfers_while_running(*at.candidate))
    if (const auto failure = restore_state(at, *at.candidate))
      log_.error("Service." + at.service, "{}; the service starts without the previous state",
                 failure->message);
  at.activity = how;
  at.step = "initialize";
  limit_start(at);
  if (at.running == nullptr) publisher_.publish(at, ServiceStatus::starting);
  LiveService& next = *at.candidate;
  const bool is_adopted = next.program() != nullptr && !next.instance().has_loaded_code();
  LiveService::Admission admission;
  if (next.settings().stateful && !is_adopted && admit_stateful)
    admission = std::bind_front(admit_stateful, at.folder);
  next.initialize(
      [this, &at](std::optional<FailureReason> failure) { on_initialized(at, std::move(failure)); },
      admission);
}

void ServiceRegistry::on_initialized(Slot& at, std::optional<FailureReason> failure) {
  const bool rolled_back = std::exchange(at.activity, Activity::idle) == Activity::rolling_back;
  const bool is_replaced = at.queued != nullptr && at.candidate->program() != nullptr &&
                           at.candidate->interruption() == Stop::cancelled;
  const bool cancelled = at.order != Order::run || is_stopping_ || is_replaced;
  end_start(at, failure);
  if (!failure && !cancelled) {
    switch_to_candidate(at, rolled_back);
    return start_queued_change(at);
  }
  if (failure) add_port_conflict_hint(at, *failure);
  if (cancelled && at.candidate->program() != nullptr)
    retire_program(at, std::move(at.candidate));
  else
    versions_.retire(std::move(at.candidate), !failure, {});
  pause_.resume_calls(at);
  if (!cancelled && at.halted != nullptr && at.halted->instance().can_start_again())
    return roll_back(at, *std::move(failure));
  if (at.halted != nullptr) versions_.retire(std::move(at.halted), false, {});
  if (failure && !is_replaced) on_start_failed(at, *std::move(failure), rolled_back);
  start_queued_change(at);
}

void ServiceRegistry::on_start_failed(Slot& at, FailureReason failure, bool rolled_back) {
  failure.service = at.folder;
  if (at.last_good && !at.running && !rolled_back && at.origin == Origin::folder)
    at.update_reason = failure;  // the retry starts the previous version
  // A start that was cancelled by removing or disabling the service is no failure.
  const bool is_withdrawn = at.order != Order::run && !is_stopping_;
  if (!is_withdrawn) failures_.schedule_restart(at, std::move(failure));
}

/// Continues with what happened meanwhile: a newer version, a removal, or the end of the node.
void ServiceRegistry::start_queued_change(Slot& at) {
  if (at.is_initializing() || at.is_halting()) return;
  if (at.candidate != nullptr) {
    at.activity = Activity::idle;
    versions_.retire(std::move(at.candidate), false, {});
    pause_.resume_calls(at);
  }
  if (is_stopping_) return stop_next();
  if (at.order != Order::run) return stop_service(at);
  if (at.queued == nullptr) return;
  failures_.cancel_retry(at);  // of a start that has just failed
  make_candidate(at, std::move(*std::exchange(at.queued, nullptr)));
}

// ---------------------------------------------------------------- the switch

/// New calls go to the candidate from here on. `rolled_back`: it is the previous version, so the reason why its
/// successor was rejected stays.
void ServiceRegistry::switch_to_candidate(Slot& at, bool rolled_back) {
  if (at.running != nullptr)
    if (auto failure = unless_returning(at, save_state(at, *at.running, executor_.clock(), log_), versions_))
      return reject_for_state(at, *std::move(failure));
  if (at.running != nullptr || transfers_while_running(*at.candidate))
    if (auto failure = restore_state(at, *at.candidate)) {
      if (at.running != nullptr || at.halted != nullptr) return reject_for_state(at, *std::move(failure));
      log_.error("Service." + at.service, "{}; the service starts without the previous state",
                 failure->message);
    }
  note_predecessor(at);
  std::unique_ptr<LiveService> before = std::exchange(at.running, std::move(at.candidate));
  const bool is_reload = before != nullptr || at.halted != nullptr;
  record_switch(at, rolled_back);
  watch_process(at);
  end_before_serving(at, std::move(before));
  log_serving_version(at, is_reload, log_);
  publisher_.notify_loaded(at.service, at.running->instance().content_hash(), true);
  if (at.halted != nullptr) versions_.retire(std::move(at.halted), false, {});
  publisher_.notify_changed(at);
  executor_.post([this] { try_start_waiting(); });
}

/// The candidate has started, but must not serve, because the state would be lost. It may hold a port until it has ended.
void ServiceRegistry::reject_for_state(Slot& at, FailureReason failure) {
  if (at.running != nullptr) {
    versions_.retire(std::move(at.candidate), true, {});
    pause_.resume_calls(at);
    return failures_.reject(at, std::move(failure));
  }
  at.activity = Activity::halting;
  versions_.retire(std::move(at.candidate), true,
                   [this, &at, failure] {  // a slot that is halting is not erased
                     at.activity = Activity::idle;
                     if (at.order == Order::run && !is_stopping_) return roll_back(at, failure);
                     versions_.retire(std::move(at.halted), false, {});
                     start_queued_change(at);
                   });
}

/// Records the new running version, and clears the failures and changes that it has made obsolete.
void ServiceRegistry::record_switch(Slot& at, bool rolled_back) {
  at.reason.reset();
  at.has_given_up = false;
  if (at.origin == Origin::renewal) failures_.cancel_retry(at);
  // A retry may have started the very version whose first start has failed.
  const bool is_offered =
      at.origin == Origin::folder ||
      (at.origin == Origin::renewal && at.running->instance().content_hash() == at.offered_content);
  if (!rolled_back && (is_offered || at.origin == Origin::restart)) at.update_reason.reset();
  if (!rolled_back && is_offered) at.folder_differs = false;
  at.on_refusal = nullptr;
  if (const std::string& content = at.running->instance().content_hash(); content != at.served_content)
    at.earlier_content = std::exchange(at.served_content, content);
  remember_program(at);
  at.running->instance().record_as_serving();
  if (!rolled_back) at.transient_failures = 0;
  at.pending = false;
  at.applying.reset();
  at.handed_over_state = Value();
  at.step.clear();
  at.loaded_at = rfc3339(executor_.clock().wall());
}

/// Keeps what `renew` needs. An exclusive program is loaded from its folder instead, because loading requests the lease.
void ServiceRegistry::remember_program(Slot& at) {
  at.running_since = executor_.clock().now();
  at.last_good = nullptr;
  if (at.running->settings().exclusive) return;
  if (ServiceInstance::Factory make = at.running->instance().factory())
    at.last_good = std::make_unique<Slot::Version>(std::move(make), at.running->settings());
}

void ServiceRegistry::watch_process(Slot& at) {
  at.running->instance().on_unexpected_exit(
      [this, folder = at.folder, number = at.running->number()](std::string why) {
        on_process_exit(folder, number, std::move(why));
      });
}

/// Publishes the new version, which is `at.running` already. After a pause, the old version ends first:
///   1. The new version has started, and calls are waiting for it.
///   2. The old version's cleanup() or last timer may still write files, over what those calls would write.
///   3. So the calls wait until it has ended, or for `old_version_wait`. Then `finish_switch` releases them.
void ServiceRegistry::end_before_serving(Slot& at, std::unique_ptr<LiveService> before) {
  if (before == nullptr || !at.is_paused || before->running_calls() > 0) {
    at.is_paused = false;
    at.held_generation.reset();
    publisher_.publish(at, ServiceStatus::running);
    if (before != nullptr && before->program() != nullptr) return retire_program(at, std::move(before));
    if (before != nullptr) versions_.retire(std::move(before), true, {});
    return;
  }
  at.activity = Activity::switching;
  publisher_.publish(at, ServiceStatus::running);
  const auto finish = [this, folder = at.folder, number = at.running->number()] {
    finish_switch(folder, number);
  };
  executor_.post_at(executor_.clock().now() + old_version_wait, finish);
  versions_.retire(std::move(before), true, finish);
}

void ServiceRegistry::finish_switch(const std::string& folder, std::uint64_t number) {
  Slot* const found = slots_.of_folder(folder);
  if (found == nullptr) return;
  Slot& at = *found;
  if (at.activity != Activity::switching || (at.running != nullptr && at.running->number() != number)) return;
  at.activity = Activity::idle;
  at.is_paused = false;
  at.held_generation.reset();
  if (at.running != nullptr)
    publisher_.publish(at, ServiceStatus::running);
  else if (at.order == Order::run && !is_stopping_ && at.reason)  // its process has ended meanwhile
    failures_.schedule_restart(at, *std::exchange(at.reason, std::nullopt));
  publisher_.notify_changed(at);
  start_queued_change(at);
}

/// `before` ends in the background, so that a crash or another update need not wait for it.
void ServiceRegistry::retire_program(Slot& at, std::unique_ptr<LiveService> before) {
  ++at.ending_versions;
  versions_.retire(std::move(before), true, [this, &at] {  // `on_stopped` keeps the slot until then
    --at.ending_versions;
    publisher_.notify_changed(at);
  });
}

// ---------------------------------------------------------------- stop first

bool ServiceRegistry::restart(const std::string& folder) {
  Slot* const found = slots_.of_folder(folder);
  if (is_stopping_ || found == nullptr) return false;
  Slot& at = *found;
  if (at.is_recovering() && at.is_initializing()) return restart_recovery(at);
  if (at.running == nullptr || !at.is_idle()) return false;
  ++at.restarts;
  if (at.running->program() != nullptr) {
    renew(at, {at.running->instance().factory(), at.running->settings()}, Origin::restart);
    return true;
  }
  // A script runs from its folder, whose files may have changed: the running version ends only if they load.
  if (at.running->instance().has_loaded_code())
    finisher_.halt_after_calls(at);
  else
    request_reload(folder);
  return true;
}

/// Rejects the candidate instead, if stopping the running version would lose its data or its state.
void ServiceRegistry::halt_for_update(Slot& at) {
  std::optional<FailureReason> failure = lack_of_room(at, dependencies_.data_dir(at.service));
  if (!failure && transfers_while_running(*at.running))
    failure = unless_returning(at, save_state(at, *at.running, executor_.clock(), log_), versions_);
  if (!failure) return halt_running(at);
  CallFinisher::end_finishing(at);
  at.is_paused = true;  // so that the calls that are held return to the running version
  on_initialized(at, std::move(failure));
}

/// From here until the successor runs, new calls wait. Without a candidate, this is a restart.
void ServiceRegistry::halt_running(Slot& at) {
  CallFinisher::end_finishing(at);
  at.activity = at.candidate != nullptr ? Activity::halting : Activity::restarting;
  at.applying.reset();
  at.step = "stop the running version";
  at.held_generation = at.running->generation();
  at.halted = std::move(at.running);
  publisher_.publish(at, ServiceStatus::starting);
  log_.info("Registry", "{}: stopping the running version first{}", at.service,
            at.is_program ? "" : "; new calls wait until the service runs again");
  listings_.unlist(*at.halted);
  at.halted->halt([this, &at](LiveService::End end) {
    executor_.post([this, &at, end] { on_halted(at, end); });  // a slot that is halting is not erased
  });
}

void ServiceRegistry::on_halted(Slot& at, LiveService::End end) {
  const bool is_restart = std::exchange(at.activity, Activity::idle) == Activity::restarting;
  const auto is_alone = [](const std::unique_ptr<LiveService>& live) {
    return live != nullptr && live->settings().runs_alone();
  };
  if (at.halted->program() != nullptr || at.has_data || is_alone(at.halted) || is_alone(at.candidate))
    at.halted->instance().kill_process();
  const bool owes_state = at.halted->instance().has_hand_over() && !transfers_while_running(*at.halted);
  // A version that may still run stays mapped, and has no state to hand over.
  if (end != LiveService::End::halted) versions_.leak(std::move(at.halted));
  if (at.order != Order::run || is_stopping_ || (at.candidate == nullptr && !is_restart)) {
    if (at.halted != nullptr) versions_.retire(std::move(at.halted), false, {});
    return start_queued_change(at);
  }
  if (is_restart) return restart_halted(at, Activity::starting);
  std::optional<FailureReason> failure;
  if (at.halted == nullptr && owes_state) failure = lost_state("the old version did not stop in time");
  if (at.halted != nullptr && !transfers_while_running(*at.halted))
    failure = save_state(at, *at.halted, executor_.clock(), log_);
  // The rejection would be forgotten, because a version that cannot start again is replaced from the folder.
  if (failure && at.halted == nullptr) versions_.note_loss(at.service, failure->message);
  failure = unless_returning(at, std::move(failure), versions_);
  if (!failure && at.halted != nullptr && !transfers_while_running(*at.candidate))
    failure = restore_state(at, *at.candidate);
  if (!failure) return start(at, Activity::starting);
  versions_.retire(std::move(at.candidate), false, {});
  roll_back(at, *std::move(failure));
}

/// The successor of a halted version has failed: starts the halted one again.
void ServiceRegistry::roll_back(Slot& at, FailureReason reason) {
  at.activity = Activity::rolling_back;
  failures_.reject(at, std::move(reason));
  restart_halted(at, Activity::rolling_back);
}

/// Starts a new object of the halted code: for a restart, or because its successor has failed.
void ServiceRegistry::restart_halted(Slot& at, Activity how) {
  at.activity = Activity::idle;
  if (auto failure = recreate_halted(at)) {
    failures_.schedule_restart(at, *std::move(failure));
    return start_queued_change(at);
  }
  start(at, how);
}

/// Makes a prepared candidate from the halted version's code, or returns why that is impossible.
std::optional<FailureReason> ServiceRegistry::recreate_halted(Slot& at) {
  if (at.halted == nullptr) {
    const std::string message =
        "the previous version did not stop cleanly, so it cannot be restarted; loading the "
        "version that is now in the service's folder";
    return FailureReason{"initialize", message, {}, 0, 0, {}};
  }
  ServiceOffer offer{at.halted->release(), at.halted->settings()};
  const ServiceInstance::Recreated again = offer.instance->recreate();
  if (again.left.why == CodeLeft::Why::threads) {
    log_.warn("Hosting",
              "{}: {}; the memory of this version is freed when the node exits; stop threads in cleanup()",
              at.service, again.left.reason);
    versions_.keep_for_threads(std::move(at.halted));
  }
  at.halted.reset();  // only now: the old object's destructor may have used it
  if (!again.problem.empty()) {
    offer.instance->unload();
    return FailureReason{"load", "the previous version cannot be started again: " + again.problem, {}, 0, 0,
                         {}};
  }
  at.candidate = versions_.create(std::move(offer));
  auto failure = at.candidate->prepare();
  if (failure) versions_.retire(std::move(at.candidate), false, {});
  return failure;
}

}  // namespace p2p
