// How a new version of a service replaces the running one, or fails to; see service_registry.cpp.
//
// Usually the old one is paused while the new one starts (service_registry_pause.cpp); with "overlap" it serves
// meanwhile. With "stop-first" and at a restart the old one is halted before: it keeps its code and hands over
// its state, new calls wait, and if the successor fails it is started again.
// Before that, it serves until its long calls have ended (service_registry_finishing.cpp).
#include <algorithm>

#include <fmt/format.h>

#include "base/files/transient_error.hpp"
#include "base/time/backoff.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds long_dependency_wait{
    30};  // for a dependency: then a warning is logged, and the node counts as ready
constexpr std::chrono::milliseconds slow_hand_over{100};  // it blocks the main loop
constexpr Backoff transient_retries{std::chrono::seconds(1), std::chrono::seconds(60)};
constexpr Backoff restart_pauses{std::chrono::seconds(1), std::chrono::seconds(30)};
constexpr std::chrono::seconds slow_retry_pause{30};

bool is_exclusive_version(const std::unique_ptr<LiveService>& live) {
  return live && live->settings().exclusive;
}

/// A program's last lines follow the cause, and a remark must not look like one of them.
std::string with_remark(const ServiceSlot& slot, std::string text, std::string_view remark) {
  return text.insert(slot.is_program ? std::min(text.find('\n'), text.size()) : text.size(), remark);
}

}  // namespace

// ---------------------------------------------------------------- the candidate

void ServiceRegistry::offer(const std::string& folder, std::unique_ptr<ServiceInstance> instance,
                            ServiceSettings settings) {
  if (stopping_) {
    instance->unload();
    return;
  }
  if (are_programs_held_ && settings.process.program) {
    instance->unload();
    return hold_program(folder);
  }
  Slot& at = slot(folder);
  at.order = Order::run;
  at.lease = {};
  cancel_retry(at);
  // something has changed: count the failures from zero
  if (!std::exchange(at.is_retry, false)) {
    at.failures.clear();
    at.has_given_up = false;
  }
  cancel_finishing(at);
  ServiceOffer offer{std::move(instance), std::move(settings)};
  if (at.activity == Activity::idle && at.queued == nullptr) return make_candidate(at, std::move(offer));
  at.queue(std::move(offer));
  // a candidate that only waits for dependencies is replaced at once
  if (at.activity == Activity::waiting) start_queued_change(at);
}

std::unique_ptr<LiveService> ServiceRegistry::make_live(ServiceOffer offer) {
  return std::make_unique<LiveService>(dependencies_, std::move(offer.instance), next_number_++,
                                       std::move(offer.settings), quiesce_, times_);
}

void ServiceRegistry::make_candidate(Slot& at, ServiceOffer offer) {
  const std::string name = offer.instance->name();
  const bool builtin = offer.instance->isolation() == "builtin";
  at.origin = offer.origin;
  at.is_program = offer.settings.process.program.has_value();
  std::string problem;
  if (!is_service_name(name))
    problem = "'" + name + "' is not a valid service name: it must match [a-z][a-z0-9_-]{0,63}";
  else if (name == "system" && !builtin)
    problem = "the name system belongs to the built-in service; choose another service name";
  else if (at.running != nullptr && at.service != name)
    problem = "the service is now named " + name + "; to rename it, remove the folder, then add it again";
  if (!problem.empty()) {
    offer.instance->unload();
    return reject(at, FailureReason{"load", problem, {}, 0, 0, {}});
  }
  if (Slot* holder = rival_of(at, name)) return take_name(at, *holder, std::move(offer));
  if (!at.copy_of.empty() && at.refused_name == name) {
    offer.instance->unload();
    return hold_back(at);
  }
  at.copy_of.clear();
  at.refused_name.clear();
  rename(at, name);
  refuse_copies(at);
  at.dependency_cycle.clear();
  at.restart_policy = offer.settings.restart;
  at.start_timeout = offer.settings.start;
  auto missing = add_vars ? add_vars(at.folder, name, offer.settings) : std::nullopt;
  if (!offer.instance->was_started_with(offer.settings.config)) {
    offer.settings.config = Value::object();  // it serves until the change of its variables replaces it
  } else if (missing) {
    offer.instance->unload();
    if (offer.origin == Origin::folder) at.folder_differs = true;
    return reject(at, *std::move(missing));
  }
  if (discard_if_running(at, offer)) return;
  at.candidate = make_live(std::move(offer));
  if (auto failure = at.candidate->prepare()) {
    retire(std::move(at.candidate), false, {});
    return reject(at, *std::move(failure));
  }
  at.activity = Activity::waiting;
  at.waiting_since = executor_.clock().now();
  at.has_waited_long = false;
  at.remote_dependency.clear();
  try_start(at);
}

Dependencies ServiceRegistry::declared_dependencies() const {
  Dependencies all;
  for (const auto& [folder, slot] : slots_) {
    const LiveService* live = slot->candidate != nullptr ? slot->candidate.get() : slot->running.get();
    if (live != nullptr) all[slot->service] = without_node_suffix(live->info().dependencies);
  }
  return all;
}

std::vector<std::string> ServiceRegistry::missing_dependencies(const Slot& at) const {
  std::vector<std::string> missing;
  const Slot* first = slot_of("system");  // the built-in service starts before all others
  if (first != nullptr && first != &at && first->running == nullptr && first->candidate != nullptr)
    missing.emplace_back("system");
  for (const std::string& needed : without_node_suffix(at.candidate->info().dependencies)) {
    if (!is_running(needed)) missing.push_back(needed);
  }
  return missing;
}

bool ServiceRegistry::is_awaited(std::string_view service) const {
  return std::ranges::any_of(slots_, [&](const auto& entry) {
    const Slot& at = *entry.second;
    if (at.activity != Activity::waiting || at.candidate == nullptr) return false;
    const std::vector<std::string> missing = missing_dependencies(at);
    return std::ranges::find(missing, service) != missing.end();
  });
}

void ServiceRegistry::try_start(Slot& at) {
  const Dependencies all = declared_dependencies();
  if (!find_cycle(all, at.service).empty()) return reject_cycle(all);
  if (const auto waits_for = missing_dependencies(at); !waits_for.empty()) {
    show_wait(at, waits_for);
    executor_.post_at(
        at.waiting_since + long_dependency_wait,
        [this, folder = at.folder, number = at.candidate->number()] { end_short_wait(folder, number); });
    return;
  }
  if (at.is_program) return start_program(at);
  if (at.running != nullptr &&
      (at.candidate->settings().reload == ReloadMode::stop_first || at.running->program() != nullptr ||
       is_exclusive_version(at.running) || is_exclusive_version(at.candidate)))
    return halt_after_calls(at);
  if (at.running != nullptr && at.candidate->settings().reload != ReloadMode::overlap)
    return pause_running(at);
  start(at, Activity::starting);
}

/// Rejects every service that is part of a dependency cycle: none of them can start first.
void ServiceRegistry::reject_cycle(const Dependencies& all) {
  for (const auto& [folder, slot] : slots_) {
    const std::string cycle = find_cycle(all, slot->service);
    if (cycle.empty() || slot->activity != Activity::waiting) continue;
    slot->activity = Activity::idle;
    slot->dependency_cycle = missing_dependencies(*slot);
    retire(std::move(slot->candidate), false, {});
    reject(*slot, {"dependencies", "circular dependency: " + cycle, {}, 0, 0, {}});
  }
}

/// A service has started. Others may have waited for it, or failed because of a cycle that is now gone.
void ServiceRegistry::try_start_waiting() {
  std::vector<std::string> folders, opened;
  for (const auto& [folder, slot] : slots_) {
    if (slot->activity == Activity::waiting) folders.push_back(folder);
    if (std::any_of(slot->dependency_cycle.begin(), slot->dependency_cycle.end(),
                    [&](const std::string& name) { return is_running(name); }))
      opened.push_back(folder);
  }
  if (hooks_.reload_folder && !stopping_)
    for (const std::string& folder : opened) {
      slots_.at(folder)->dependency_cycle.clear();
      hooks_.reload_folder(folder);
    }
  for (const std::string& folder : folders)
    if (const auto found = slots_.find(folder);
        found != slots_.end() && found->second->activity == Activity::waiting)
      try_start(*found->second);
}

/// `how`: starting or rolling_back.
void ServiceRegistry::start(Slot& at, Activity how) {
  // An earlier version may have handed over its state to successors that have all failed: this one gets it.
  if (at.running == nullptr && at.halted == nullptr)
    if (const auto failure = restore_state(at, *at.candidate))
      log_.error("Service." + at.service, "{}; the service starts without the previous state",
                 failure->message);
  at.activity = how;
  at.step = "initialize";
  if (at.running == nullptr) publish(at, ServiceStatus::starting);
  at.candidate->initialize(
      [this, &at](std::optional<FailureReason> failure) { on_initialized(at, std::move(failure)); });
}

void ServiceRegistry::on_initialized(Slot& at, std::optional<FailureReason> failure) {
  const bool rolled_back = std::exchange(at.activity, Activity::idle) == Activity::rolling_back;
  const bool cancelled = at.order != Order::run || stopping_;
  if (!failure && !cancelled) {
    switch_to_candidate(at, rolled_back);
  } else {
    if (failure && at.running != nullptr && !at.is_program &&
        failure->message.find("ddress already in use") != std::string::npos)
      failure->message +=
          "; if the running version holds the port, set `reload = \"stop-first\"` in service.toml";
    if (!cancelled || at.candidate->program() == nullptr)
      retire(std::move(at.candidate), !failure, {});
    else
      retire_program(at, std::move(at.candidate));
    resume_calls(at);
    if (!cancelled && at.halted != nullptr && at.halted->instance().has_loaded_code())
      return roll_back(at, *std::move(failure));
    if (at.halted != nullptr) retire(std::move(at.halted), false, {});
    const bool unwanted =
        at.order != Order::run && !stopping_;  // its start was cancelled: that is no failure
    if (failure && at.last_good && !at.running && !rolled_back && at.origin == Origin::folder)
      at.update_reason = failure;  // the retry starts the previous version
    if (failure && !unwanted) schedule_restart(at, *std::move(failure));
  }
  start_queued_change(at);
}

// ---------------------------------------------------------------- the switch

/// The switch: new calls go to the new generation from here on. `rolled_back`: it is the previous version, so
/// the reason why its successor was rejected stays.
void ServiceRegistry::switch_to_candidate(Slot& at, bool rolled_back) {
  if (at.running != nullptr) {
    auto failure = hand_over_state(at, *at.running, *at.candidate);
    at.handed_over_state = Value();
    if (failure) {
      retire(std::move(at.candidate), true, {});
      resume_calls(at);
      return reject(at, *std::move(failure));
    }
  }
  std::unique_ptr<LiveService> before = std::exchange(at.running, std::move(at.candidate));
  const bool is_reload = before != nullptr || at.halted != nullptr;
  at.reason.reset();
  at.has_given_up = false;
  if (at.origin == Origin::renewal) cancel_retry(at);
  if (!rolled_back && at.origin != Origin::renewal) at.update_reason.reset();
  if (!rolled_back && at.origin == Origin::folder) at.folder_differs = false;
  at.on_refusal = nullptr;
  remember_program(at);
  at.running->instance().record_as_serving();
  if (!rolled_back) at.transient_failures = 0;
  at.pending = false;
  at.applying.reset();
  at.handed_over_state = Value();
  at.step.clear();
  at.loaded_at = rfc3339(executor_.clock().wall());
  at.running->instance().on_unexpected_exit(
      [this, folder = at.folder, number = at.running->number()](std::string why) {
        on_process_exit(folder, number, std::move(why));
      });
  end_before_serving(at, std::move(before));
  const auto& methods = at.running->generation()->methods();
  const auto open =
      std::count_if(methods.begin(), methods.end(), [](const MethodEntry* m) { return m->is_public; });
  if (const ProgramProcess process = at.running->instance().program(); process.pid != 0)
    log_.info("Registry", "{}: running as pid {}{}", at.service, process.pid,
              process.port == 0 ? "" : fmt::format(" on port {}", process.port));
  else
    log_.info("Registry", "{}: {} {}, {} public{}{}", at.service, methods.size(),
              methods.size() == 1 ? "method" : "methods", open, is_reload ? ", reloaded" : "",
              at.folder == at.service ? std::string() : ", from the folder " + at.folder);
  for (const MethodEntry* method : methods) log_.debug("Registry", "registered {}", method->path);
  if (at.running->instance().hands_over_at_stop() && at.running->settings().reload != ReloadMode::stop_first)
    log_.warn("Service." + at.service, "{}", ignored_hand_over_text);
  if (hooks_.loaded) hooks_.loaded(at.service, at.running->instance().content_hash(), true);
  if (at.halted != nullptr) retire(std::move(at.halted), false, {});
  notify_changed(at);
  executor_.post([this] { try_start_waiting(); });
}

/// Hands the state over and starts the new version in the same turn of the loop, so that no call begins in
/// between. Returns why `to` cannot continue: a version that rejects the state would run without it, and the
/// state would be lost.
std::optional<FailureReason> ServiceRegistry::hand_over_state(Slot& at, LiveService& from, LiveService& to) {
  const Instant before = executor_.clock().now();
  try {
    at.handed_over_state = from.instance().object().hand_over();
  } catch (...) {
    at.handed_over_state = Value();
    log_.error(
        "Service." + at.service,
        "hand_over() failed: {}; the new version of the service starts without the old version's state",
        exception_text(std::current_exception()));
  }
  auto failure = restore_state(at, to);
  if (const auto took = executor_.clock().now() - before; took > slow_hand_over)
    log_.warn("Service." + at.service,
              "hand_over() and take_over() took {:.0f} ms, during which the node's main thread was blocked; "
              "make them faster, or hand over less state",
              milliseconds(took));
  return failure;
}

std::optional<FailureReason> ServiceRegistry::restore_state(Slot& at, LiveService& to) {
  if (at.handed_over_state.is_null()) return std::nullopt;
  try {
    // Without a running version, which could hand it over again, the state is kept: if `to` fails, the next
    // one gets it.
    to.instance().object().take_over(at.running == nullptr ? at.handed_over_state
                                                           : std::exchange(at.handed_over_state, Value()));
  } catch (...) {
    return FailureReason{
        "take_over", "take_over() failed: " + exception_text(std::current_exception()), {}, 0, 0, {}};
  }
  return std::nullopt;
}

void ServiceRegistry::retire(std::unique_ptr<LiveService> live, bool cleanup, Job then) {
  LiveService* leaving = live.get();
  retiring_.push_back(std::move(live));
  if (cleanup) unlist(*leaving);
  leaving->retire(
      cleanup, [this, leaving, after = std::make_shared<Job>(std::move(then))](LiveService::End end) {
        if (end != LiveService::End::unloaded) ++leaked_;
        // Posted, not called directly: this runs inside a function of the object that is destroyed.
        executor_.post([this, leaving, end, after] {
          const auto place = std::find_if(retiring_.begin(), retiring_.end(),
                                          [&](const auto& held) { return held.get() == leaving; });
          if (place != retiring_.end()) {
            if (end == LiveService::End::leaked) leaked_services_.push_back(std::move(*place));
            retiring_.erase(place);
          }
          if (*after) (*after)();
          if (stopping_) stop_next();
        });
      });
}

/// Continues with what happened meanwhile: a newer version, a removal, or the end of the node.
void ServiceRegistry::start_queued_change(Slot& at) {
  if (at.is_initializing() || at.is_halting()) return;
  if (at.candidate != nullptr) {
    at.activity = Activity::idle;
    retire(std::move(at.candidate), false, {});
    resume_calls(at);
  }
  if (stopping_) return stop_next();
  if (at.order != Order::run) return stop_service(at);
  if (at.queued == nullptr) return;
  cancel_retry(at);  // of a start that has just failed
  make_candidate(at, std::move(*std::exchange(at.queued, nullptr)));
}

// ---------------------------------------------------------------- stop first

bool ServiceRegistry::restart(const std::string& folder) {
  const auto found = slots_.find(folder);
  if (stopping_ || found == slots_.end()) return false;
  Slot& at = *found->second;
  if (at.running == nullptr || !at.is_idle()) return false;
  ++at.restarts;
  if (at.running->program() != nullptr) {
    renew(at, {at.running->instance().factory(), at.running->settings()}, Origin::restart);
    return true;
  }
  // A script runs from its folder, whose files may have changed: the running version ends only when they work.
  if (at.running->instance().has_loaded_code())
    halt_after_calls(at);
  else
    request_reload(folder);
  return true;
}

/// From here until the successor runs, new calls wait. Without a candidate, this is a restart.
void ServiceRegistry::halt_running(Slot& at) {
  end_finishing(at);
  at.activity = at.candidate != nullptr ? Activity::halting : Activity::restarting;
  at.applying.reset();
  at.step = "stop the running version";
  at.held_generation = at.running->generation();
  at.halted = std::move(at.running);
  publish(at, ServiceStatus::starting);
  log_.info("Registry", "{}: stopping the running version first{}", at.service,
            at.is_program ? "" : "; new calls wait until the service runs again");
  unlist(*at.halted);
  at.halted->halt([this, &at](LiveService::End end) {
    executor_.post([this, &at, end] { on_halted(at, end); });  // a slot that is halting is not erased
  });
}

void ServiceRegistry::on_halted(Slot& at, LiveService::End end) {
  const bool is_restart = std::exchange(at.activity, Activity::idle) == Activity::restarting;
  if (at.halted->program() != nullptr || is_exclusive_version(at.halted) ||
      is_exclusive_version(at.candidate))
    at.halted->instance().kill_process();
  if (end != LiveService::End::halted) {  // it may still run: it stays mapped and has no state to hand over
    ++leaked_;
    leaked_services_.push_back(std::move(at.halted));
  }
  if (at.order != Order::run || stopping_ || (at.candidate == nullptr && !is_restart)) {
    if (at.halted != nullptr) retire(std::move(at.halted), false, {});
    return start_queued_change(at);
  }
  if (is_restart) return restart_halted(at, Activity::starting);
  if (at.halted != nullptr) {
    if (auto failure = hand_over_state(at, *at.halted, *at.candidate)) {
      retire(std::move(at.candidate), false, {});
      return roll_back(at, *std::move(failure));
    }
  }
  start(at, Activity::starting);
}

/// The successor of a halted version has failed: starts the halted one again.
void ServiceRegistry::roll_back(Slot& at, FailureReason reason) {
  at.activity = Activity::rolling_back;
  reject(at, std::move(reason));
  restart_halted(at, Activity::rolling_back);
}

/// Starts a new object of the halted code: for a restart, or because its successor has failed.
void ServiceRegistry::restart_halted(Slot& at, Activity how) {
  at.activity = Activity::idle;
  if (at.halted == nullptr) {
    schedule_restart(at, {"initialize",
                          "the previous version did not stop cleanly, so it cannot be restarted; loading the "
                          "version that is now in the service's folder",
                          {},
                          0,
                          0,
                          {}});
    return start_queued_change(at);
  }
  ServiceOffer offer{at.halted->release(), at.halted->settings()};
  const ServiceInstance::Recreated again = offer.instance->recreate();
  if (again.left.why == CodeLeft::Why::threads) {
    log_.warn("Hosting",
              "{}: {}; the memory of this version is freed when the node exits; stop threads in cleanup()",
              at.service, again.left.reason);
    leaked_services_.push_back(std::move(at.halted));  // their logger
  }
  at.halted.reset();  // only now: the old object's destructor may have used it
  if (!again.problem.empty()) {
    offer.instance->unload();
    schedule_restart(
        at, {"load", "the previous version cannot be started again: " + again.problem, {}, 0, 0, {}});
    return start_queued_change(at);
  }
  at.candidate = make_live(std::move(offer));
  if (auto failure = at.candidate->prepare()) {
    retire(std::move(at.candidate), false, {});
    schedule_restart(at, *std::move(failure));
    return start_queued_change(at);
  }
  start(at, how);
}

// ---------------------------------------------------------------- failures

void ServiceRegistry::reject(Slot& at, FailureReason reason) {
  const bool rests = at.running == nullptr && at.halted != nullptr;
  if (at.origin == Origin::renewal && at.on_refusal && (at.running != nullptr || rests)) {
    at.step.clear();
    notify_changed(at);
    return std::exchange(at.on_refusal, {})(reason);
  }
  // Not while the previous version is started again: each try would stop it.
  const bool passes = !rests && names_transient_error(reason.message);
  if (passes) reason.message += "; retrying until the error clears";
  const bool is_final = at.has_given_up && !passes && !at.is_occupied();
  if (is_final) {
    at.final_failure = reason.message;
    reason.message = final_failure_text(at);
  }
  const bool is_retried_slowly = is_final && is_always_retried(at);
  const std::optional<FailureReason>& last = at.running != nullptr ? at.update_reason : at.reason;
  if ((!passes && !is_retried_slowly) || !last ||
      last->message != reason.message) {  // else it has been reported already
    const std::string_view outcome =
        at.running != nullptr ? "; the new version was rejected, and the old version keeps running"
        : at.activity == Activity::rolling_back ? "; restarting the previous version"
                                                : "";
    log_.error("Hosting", "{}: {}", at.service, with_remark(at, reason.text(), outcome));
    if (hooks_.loaded) hooks_.loaded(at.service, {}, false);
  }
  at.transient_failures = passes ? at.transient_failures + 1 : 0;
  if (passes) try_again(at, transient_retries.pause(at.transient_failures - 1));
  if (is_retried_slowly) try_again(at, slow_retry_pause);
  notify_changed(at);
  if (at.running != nullptr || rests) {
    if (at.candidate == nullptr && !rests) at.step.clear();
    at.update_reason = std::move(reason);
    return;
  }
  at.step.clear();
  if (at.last_good && at.origin == Origin::folder) at.update_reason = reason;
  if (at.last_good && at.retry == 0)
    try_again(at, at.origin == Origin::folder ? restart_pauses.first : slow_retry_pause);
  at.reason = std::move(reason);
  if (at.candidate == nullptr) publish(at, passes ? ServiceStatus::error : ServiceStatus::failed);
}

/// The process of a running service has ended.
void ServiceRegistry::on_process_exit(const std::string& folder, std::uint64_t number, std::string why) {
  const auto found = slots_.find(folder);
  if (stopping_ || found == slots_.end()) return;
  Slot& at = *found->second;
  if (at.running == nullptr || at.running->number() != number) return;
  at.applying.reset();
  const bool is_program = at.running->program() != nullptr;
  if (is_program)
    at.last_crash = std::make_unique<Slot::Crash>(executor_.clock().now(), why,
                                                  std::string(at.running->instance().content_hash()),
                                                  at.running->settings().config);
  retire(std::move(at.running), false, {});
  FailureReason reason{"run", is_program ? why : "its process " + why, {}, 0, 0, {}};
  if (at.activity == Activity::idle && at.queued == nullptr) {
    at.origin = Origin::renewal;
    at.is_program = is_program;
    return schedule_restart(at, std::move(reason));
  }
  if (is_program) notify_changed(at);
  log_.error("Hosting", "{}: {}; another version is being started", at.service, reason.text());
  at.reason = std::move(reason);
  publish(at, ServiceStatus::starting);
}

/// The start failed, or the service broke later: schedules a restart, unless it has failed too often.
void ServiceRegistry::schedule_restart(Slot& at, FailureReason reason) {
  if (at.running != nullptr) return reject(at, std::move(reason));
  at.held_generation.reset();
  const auto most_failures = static_cast<std::size_t>(at.restart_policy.max_failures);
  const Instant now = executor_.clock().now();
  const auto window = at.restart_policy.window + at.restart_policy.max_failures * at.start_timeout;
  std::erase_if(at.failures, [&](Instant when) { return now - when > window; });
  if (!at.restart_policy.counts_failures) at.failures.clear();
  at.failures.push_back(now);
  const auto quick = reason.step == "run" && most_failures > 1 ? quick_restart(at) : std::nullopt;
  if (!quick && (at.has_given_up || at.failures.size() >= most_failures) &&
      !names_transient_error(reason.message)) {
    at.has_given_up = true;
    return reject(at, std::move(reason));
  }
  const auto pause = quick.value_or(restart_pauses.pause(at.failures.size() - 1));
  log_.error("Hosting", "{}: {}", at.service,
             with_remark(at, reason.text(), fmt::format("; retrying in {:g} s", seconds(pause))));
  at.reason = std::move(reason);
  try_again(at, pause);
  publish(at, ServiceStatus::error);
  notify_changed(at);
}

void ServiceRegistry::set_always_retried(const std::string& folder, bool is_so) {
  if (is_so)
    always_retried_.insert(folder);
  else
    always_retried_.erase(folder);
  if (const auto found = slots_.find(folder); found != slots_.end()) update_slow_retry(*found->second);
}

void ServiceRegistry::set_all_retried(bool is_so) {
  are_all_retried_ = is_so;
  for (const auto& [folder, slot] : slots_) update_slow_retry(*slot);
}

bool ServiceRegistry::is_always_retried(const Slot& at) const {
  return are_all_retried_ || at.is_program || always_retried_.contains(at.folder);
}

std::string ServiceRegistry::final_failure_text(const Slot& at) const {
  if (is_always_retried(at))
    return with_remark(at, at.final_failure, fmt::format("; retrying every {} s", slow_retry_pause.count()));
  if (at.failures.empty()) return at.final_failure;
  return fmt::format(
      "{}; gave up after {} attempts: fix the service, then reload it; the node's setting "
      "services.retry_failed keeps trying",
      at.final_failure, at.restart_policy.max_failures);
}

/// Starts or ends the retries of a service that has failed already, if the wish for them has changed.
void ServiceRegistry::update_slow_retry(Slot& at) {
  if (!at.has_given_up || at.status != ServiceStatus::failed || !at.reason) return;
  std::string text = final_failure_text(at);
  if (text == at.reason->message) return;
  at.reason->message = std::move(text);
  cancel_retry(at);
  if (is_always_retried(at)) try_again(at, slow_retry_pause);
  publish(at, ServiceStatus::failed);
  notify_changed(at);
}

/// Has the folder loaded again after `pause`, unless something else happens to it before.
void ServiceRegistry::try_again(Slot& at, std::chrono::milliseconds pause) {
  cancel_retry(at);
  at.retry_at = executor_.clock().wall() + pause;
  if (stopping_) return;
  at.retry = executor_.post_at(executor_.clock().now() + pause, [this, folder = at.folder] {
    const auto found = slots_.find(folder);
    if (found == slots_.end()) return;
    Slot& due = *found->second;
    due.retry = 0;
    if (due.running == nullptr) ++due.restarts;
    if (due.running == nullptr && due.last_good) {
      if (due.activity == Activity::idle) renew(due, *due.last_good, Origin::renewal);
      return;
    }
    due.is_retry = true;
    if (hooks_.reload_folder && !stopping_) hooks_.reload_folder(folder);
  });
}

void ServiceRegistry::cancel_retry(Slot& at) {
  if (at.retry != 0) executor_.cancel(std::exchange(at.retry, 0));
}

}  // namespace p2p
