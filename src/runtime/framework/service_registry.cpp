// How the services of a node start, change and stop.
//
// hosting reports each folder: a version to start (`offer`), a failure, or its removal.
// The operator restarts, disables and reloads; the node stops everything. Each folder has one ServiceSlot,
// whose header draws its states.
//
//   a new version      offer, then in order make_candidate, try_start, start, on_initialized and
//                      switch_to_candidate, which retires the old one (service_registry_reload.cpp)
//   a crash            on_process_exit, then retry (service_registry_renewal.cpp)
//   removed, disabled  stop_service, finish_stop
//   the node ends      stop_all, then stop_next for each service that no other one needs any more
//
// Only one version of a slot starts or stops at a time; new settings may be applied meanwhile. Of the changes
// that arrive meanwhile the last one is kept, and start_queued_change applies it at the end of each step. So
// a service that is saved ten times in a second starts once or twice, and a removal during a start is no
// special case.
#include "framework/service_registry.hpp"

#include <algorithm>

#include "framework/poll_until.hpp"

namespace p2p {

ServiceRegistry::ServiceRegistry(MethodRegistry& methods, ServiceDependencies& dependencies,
                                 ServiceTimeouts times, LiveService::Quiesce quiesce, Hooks hooks)
    : dependencies_(dependencies),
      executor_(dependencies.runner.executor()),
      log_(dependencies.log),
      reload_folder_(std::move(hooks.reload_folder)),
      publisher_(slots_, methods, executor_,
                 {.loaded = std::move(hooks.loaded),
                  .folder_changed = std::move(hooks.folder_changed),
                  .any_changed = std::move(hooks.any_changed)}),
      listings_(slots_, publisher_, executor_, log_),
      versions_(slots_, listings_, dependencies, times, quiesce,
                [this] {
                  if (is_stopping_) return stop_next();
                  publisher_.notify_any_changed();  // the catalogue lists versions that have yet to end
                }),
      failures_(slots_, publisher_, executor_, log_, is_stopping_, [this](Slot& at) { retry(at); }),
      waits_(slots_, publisher_, executor_, log_),
      name_claims_(slots_, publisher_, failures_, executor_, log_, is_stopping_,
                   [this](const std::string& folder) { request_reload(folder); }),
      pause_(slots_, publisher_, executor_, log_, std::move(quiesce), [this](Slot& at) { on_paused(at); }),
      finisher_(publisher_, versions_, dependencies,
                {.halt = [this](Slot& at) { on_calls_finished(at); },
                 .crashed = [this](Slot& at) { replace_crashed(at); }}),
      settings_changes_(
          slots_, publisher_, failures_, log_, is_stopping_,
          {.reload = [this](const std::string& folder) { request_reload(folder); },
           .renew = [this](Slot& at, const Slot::Version& version) { renew(at, version, Origin::renewal); }}),
      folder_reports_(slots_, publisher_, log_),
      shutdown_(
          slots_, versions_, listings_, executor_,
          {.disable = [this](const std::string& folder, std::string why) { disable(folder, std::move(why)); },
           .reload = [this](const std::string& folder) { request_reload(folder); }}) {}

ServiceRegistry::~ServiceRegistry() = default;

// ---------------------------------------------------------------- reports from hosting

void ServiceRegistry::report_step(const std::string& folder, const std::string& step, Slot::Lease lease) {
  if (is_stopping_) return;
  Slot& at = slots_.get_or_add(folder);
  at.step = step;
  if (std::exchange(at.lease, lease) != Slot::Lease::none || lease != Slot::Lease::none) at.reason.reset();
  if (at.running != nullptr || !at.last_good) failures_.cancel_retry(at);  // this load replaces the retry
  if (!at.is_occupied() && at.activity != Activity::stopping) publisher_.publish(at, ServiceStatus::starting);
}

void ServiceRegistry::report_failure(const std::string& folder, FailureReason reason) {
  if (is_stopping_) return;
  Slot& at = slots_.get_or_add(folder);
  at.order = Order::run;
  at.lease = {};
  failures_.cancel_retry(at);
  if (!at.is_retry) at.has_given_up = false;
  finisher_.cancel_finishing(at);  // its candidate is no longer what the folder has
  at.folder_differs = true;
  at.offered_content.clear();
  if (!at.is_initializing() && !at.last_good) at.program_start.reset();
  const Origin of_candidate = std::exchange(at.origin, Origin::folder);
  failures_.reject(at, std::move(reason));
  at.origin = of_candidate;
}

void ServiceRegistry::report_start_failure(const std::string& folder, FailureReason reason) {
  Slot& at = slots_.get_or_add(folder);
  const bool is_retry = std::exchange(at.is_retry, false) && at.running == nullptr && at.is_idle();
  if (is_stopping_) return;
  if (is_retry) at.program_start.reset();
  if (is_retry) return failures_.schedule_restart(at, std::move(reason));
  report_failure(folder, reason);
  if (at.status == ServiceStatus::failed) failures_.give_up(at, std::move(reason.message));
}

/// The failure of another version must stay:
///
/// 1. A variable gets an invalid value, and reloads the service. A deployment has just replaced the folder.
/// 2. The new version fails on that value, and the old one keeps running.
/// 3. The value is undone. Without the failure, the deployment would take the running version for the new one.
void ServiceRegistry::forget_failed_update(const std::string& folder) {
  Slot& at = slots_.get_or_add(folder);
  if (at.running == nullptr || at.offered_content != at.running->instance().content_hash()) return;
  at.update_reason.reset();
  publisher_.notify_changed(at);
}

void ServiceRegistry::confirm_program(const std::string& folder) {
  Slot& at = slots_.get_or_add(folder);
  at.folder_differs = false;
  at.update_reason.reset();
  at.step.clear();
  remember_program(at);
  publisher_.notify_changed(at);
}

// ---------------------------------------------------------------- removed and disabled services

void ServiceRegistry::remove(const std::string& folder) {
  Slot* const found = slots_.of_folder(folder);
  if (found == nullptr) return;
  found->order = Order::remove;
  stop_service(*found);
}

void ServiceRegistry::disable(const std::string& folder, std::string why, Slot::Lease lease) {
  if (is_stopping_) return;
  Slot& at = slots_.get_or_add(folder);
  const bool was_disabled = at.order == Order::disable && at.status == ServiceStatus::stopped;
  at.order = Order::disable;
  at.lease = lease;
  at.disabled_reason = std::move(why);
  if (!was_disabled) log_.info("Registry", "{}: {}", at.service, at.disabled_reason);
  stop_service(at);
}

/// Ends everything that runs for this folder, as `order` demands; `finish_stop` follows.
void ServiceRegistry::stop_service(Slot& at) {
  at.applying.reset();
  at.last_good = nullptr;
  at.program_start.reset();
  failures_.cancel_retry(at);
  finisher_.cancel_finishing(at);
  if (at.is_halting()) return;  // `on_halted` checks `order`
  if (at.candidate != nullptr) {
    at.candidate->cancel_initialize();
    return start_queued_change(at);  // ends the candidate first, then comes back here
  }
  if (at.activity == Activity::stopping) return;
  if (at.running == nullptr && at.ending_versions == 0) return finish_stop(at);
  at.activity = Activity::stopping;
  publisher_.publish(at, ServiceStatus::stopping);
  if (at.order == Order::remove)
    log_.info("Registry", "{}: its folder was removed, stopping the service", at.service);
  if (at.running == nullptr) return on_stopped(at.folder);
  versions_.retire(std::move(at.running), true, [this, folder = at.folder] { on_stopped(folder); });
}

void ServiceRegistry::on_stopped(const std::string& folder) {
  Slot* const found = slots_.of_folder(folder);
  if (found == nullptr) return;
  Slot& stopped = *found;  // not erased while it is stopping
  const auto have_all_ended = [&stopped] { return stopped.ending_versions == 0; };
  poll_until(executor_, have_all_ended, [this, &stopped] {
    stopped.activity = Activity::idle;
    if (stopped.order != Order::run)
      finish_stop(stopped);
    else if (stopped.queued != nullptr)
      make_candidate(stopped, std::move(*std::exchange(stopped.queued, nullptr)));
  });
}

/// Nothing of the service runs any more.
void ServiceRegistry::finish_stop(Slot& at) {
  if (at.order != Order::run && on_withdrawn) on_withdrawn(at.folder);
  if (at.order == Order::remove) return erase(at);
  if (at.queued != nullptr) std::exchange(at.queued, nullptr)->instance->unload();
  at.step.clear();
  at.pending = false;
  at.has_given_up = false;
  at.update_reason.reset();
  at.reason =
      FailureReason{at.lease == Slot::Lease::none ? "disabled" : "standby", at.disabled_reason, {}, 0, 0, {}};
  publisher_.publish(at, ServiceStatus::stopped);
  publisher_.notify_changed(at);
  if (is_stopping_) stop_next();
}

void ServiceRegistry::erase(Slot& at) {
  const std::string service = at.service, folder = at.folder;
  failures_.cancel_retry(at);
  if (at.queued != nullptr) at.queued->instance->unload();
  publisher_.notify_changed(at);
  slots_.erase(folder);
  if (Slot* other = slots_.of_service(service))
    publisher_.publish(*other, other->status);  // another folder that claimed the name as well
  else
    publisher_.unpublish(service);
  name_claims_.offer_free_name(service, folder);
  if (is_stopping_) stop_next();
}

// ---------------------------------------------------------------- the end of the node

void ServiceRegistry::stop_all(Job done) {
  is_stopping_ = true;
  on_stopped_ = std::move(done);
  for (LiveService* live : versions_.all()) live->limit_drain();
  for (const auto& [folder, slot] : slots_) {
    failures_.cancel_retry(*slot);
    finisher_.cancel_finishing(*slot);
    if (slot->candidate != nullptr) slot->candidate->cancel_initialize();
    if (slot->queued != nullptr) std::exchange(slot->queued, nullptr)->instance->unload();
    if (slot->candidate != nullptr && !slot->is_initializing()) {
      if (!slot->is_halting()) slot->activity = Activity::idle;
      versions_.retire(std::move(slot->candidate), false, {});
    }
  }
  executor_.post([this] { stop_next(); });
}

void ServiceRegistry::stop_next() {
  std::vector<std::string> running, remaining;  // `remaining` includes services that are being stopped
  Dependencies all = waits_.declared_dependencies();
  bool starting = false;
  for (const auto& [folder, slot] : slots_) {
    if (slot->running != nullptr) running.push_back(slot->service);
    starting = starting || slot->is_initializing() || slot->is_halting();
  }
  remaining = running;
  for (const auto& live : versions_.retiring()) {
    remaining.push_back(live->name());
    all[live->name()] = without_node_suffix(live->info().dependencies);
  }
  if (remaining.empty() && !starting && on_stopped_) return executor_.post(std::move(on_stopped_));
  for (auto& [service, needs] : all)
    if (service != "system") needs.push_back("system");  // it starts first and stops last
  std::vector<std::string> next = next_to_stop(all, remaining);
  if (next.empty()) next = running;  // a reload has created a dependency cycle
  for (const std::string& service : next) {
    Slot* at = slots_.of_service(service);
    if (at == nullptr || at->running == nullptr || versions_.is_relay_in_use(at->running.get())) continue;
    publisher_.publish(*at, ServiceStatus::stopping);
    const bool stays = at->running->instance().outlives_node();
    if (stays) {
      at->detached = at->listing();
      at->running->instance().detach();
    }
    versions_.retire(std::move(at->running), !stays, {});
  }
}

// ---------------------------------------------------------------- descriptions

bool ServiceRegistry::is_settled() const {
  return std::none_of(slots_.begin(), slots_.end(), [](const auto& entry) {
    const Slot& at = *entry.second;
    if (at.is_tried_again() || (at.program_start && at.program_start->limit.is_extended)) return false;
    return at.running == nullptr && at.status == ServiceStatus::starting && !at.has_waited_long &&
           at.held_generation == nullptr && at.step != manual_start_step && at.lease == Slot::Lease::none;
  });
}

/// A failed service counts as failed during its next try too, or each try would reset the timer of an alert.
std::size_t ServiceRegistry::count(ServiceStatus status) const {
  return static_cast<std::size_t>(std::count_if(slots_.begin(), slots_.end(), [&](const auto& entry) {
    return (entry.second->is_tried_again() ? ServiceStatus::failed : entry.second->status) == status;
  }));
}

std::vector<std::string> ServiceRegistry::names() const {
  std::vector<std::string> names;
  for (const auto& [folder, slot] : slots_) names.push_back(slot->service);
  return names;
}

std::vector<const ServiceSlot*> ServiceRegistry::running() const {
  std::vector<const ServiceSlot*> all;
  for (const auto& [folder, slot] : slots_)
    if (slot->status == ServiceStatus::running && slot->running != nullptr) all.push_back(slot.get());
  return all;
}

Value ServiceRegistry::describe() const {
  Value services = Value::object();
  for (const auto& [folder, slot] : slots_) {
    const bool shadowed =
        slots_.of_service(slot->service) != slot.get() || services.find(slot->service) != nullptr;
    services.set(shadowed ? folder : slot->service, slot->describe(dependencies_.runner.node_id()));
  }
  return services;
}

Value ServiceRegistry::describe(std::string_view name) const {
  const Slot* at = slots_.of_service(name);
  return at == nullptr ? Value() : at->describe(dependencies_.runner.node_id());
}

}  // namespace p2p
