// How the services of a node start, change and stop.
//
// hosting reports each folder: a version to start (`offer`), new settings (`apply`), a failure, its removal.
// The operator restarts, disables and reloads; the node stops everything. Each folder has one ServiceSlot,
// whose header draws its states.
//
//   a new version      offer, then in order make_candidate, try_start, start, on_initialized and
//                      switch_to_candidate, which retires the old one (service_registry_reload.cpp);
//                      new calls wait meanwhile (service_registry_pause.cpp)
//                      Of several folders with one name one serves (service_registry_names.cpp)
//   removed, disabled  stop_service, finish_stop
//   the node ends      stop_all, then stop_next for each service that no other one needs any more
//
// Only one version of a slot starts or stops at a time; new settings may be applied meanwhile. Of the changes
// that arrive meanwhile the last one is kept, and start_queued_change applies it at the end of each step. So
// a service that is saved ten times in a second starts once or twice, and a removal during a start is no
// special case.
#include "framework/service_registry.hpp"

#include <algorithm>

#include "framework/program_times.hpp"
#include "framework/viewer_reason.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds compile_wait{10};  // calls to a service that is being compiled wait this long
constexpr std::chrono::seconds held_call_wait{30};  // for a method that only the new version has

}  // namespace

ServiceRegistry::ServiceRegistry(MethodRegistry& methods, ServiceDependencies& dependencies,
                                 ServiceTimeouts times, LiveService::Quiesce quiesce, Hooks hooks)
    : methods_(methods),
      dependencies_(dependencies),
      executor_(dependencies.runner.executor()),
      log_(dependencies.log),
      times_(times),
      quiesce_(std::move(quiesce)),
      hooks_(std::move(hooks)) {}

ServiceRegistry::~ServiceRegistry() = default;

ServiceRegistry::Slot& ServiceRegistry::slot(const std::string& folder) {
  auto& place = slots_[folder];
  if (place == nullptr) {
    place = std::make_unique<Slot>();
    place->folder = place->service = folder;
  }
  return *place;
}

ServiceRegistry::Slot* ServiceRegistry::slot_of(std::string_view service) const {
  Slot* found = nullptr;  // several folders may claim a name; the one that runs or will run has it
  for (const auto& [folder, slot] : slots_) {
    if (slot->service != service) continue;
    if (slot->running != nullptr) return slot.get();
    if (found == nullptr || (!found->is_occupied() && slot->is_occupied())) found = slot.get();
  }
  return found;
}

bool ServiceRegistry::is_running(std::string_view service) const {
  const Slot* at = slot_of(service);
  return at != nullptr && at->running != nullptr;
}

/// Publishes the service's state to the registry of methods, for its callers.
void ServiceRegistry::publish(Slot& at, ServiceStatus status) {
  at.status = status;
  const Slot* holder = slot_of(at.service);
  if (holder != &at && holder != nullptr && holder->is_occupied())
    return;  // the name belongs to another folder
  ServiceEntry entry;
  entry.name = at.service;
  if (at.folder != at.service && at.is_called_by_folder()) entry.folder_name = at.folder;
  entry.status = status;
  if (at.running != nullptr)
    at.running->generation()->set_interchangeable(at.running->settings().interchangeable ||
                                                  interchangeable_.contains(at.folder));
  if (status == ServiceStatus::running && !at.is_paused) entry.generation = at.running->generation();
  if (status == ServiceStatus::running && (at.is_paused || at.finishing != nullptr)) {
    entry.reason = "is being reloaded, and its new version is not ready yet";
    entry.held_generation = at.held_generation;
    entry.startup_wait = held_call_wait;
    if (at.finishing != nullptr) entry.held_methods = at.finishing->held_methods;
    if (at.finishing == nullptr || !at.is_paused)  // a long call may be waiting for a task of its service
      entry.own_generation = at.running->generation();
  }
  if (at.reason) entry.reason = "is not running: " + for_viewers(*at.reason).text();
  if (status == ServiceStatus::stopped) entry.reason = "is stopped: " + at.disabled_reason;
  if (at.step == "compile" || at.step == "load") entry.startup_wait = compile_wait;
  if (status == ServiceStatus::starting) {
    entry.reason = "is starting (" + at.step + ")";
    entry.held_generation = at.held_generation;
    if (at.held_generation != nullptr) entry.startup_wait = held_call_wait;
  }
  if (status == ServiceStatus::error)
    entry.retry_after = std::max(1.0, seconds(at.retry_at - executor_.clock().wall()));
  methods_.publish(std::move(entry));
}

void ServiceRegistry::set_interchangeable(const std::string& folder, bool is_so) {
  const bool is_changed = is_so ? interchangeable_.insert(folder).second : interchangeable_.erase(folder) > 0;
  const Slot* const at = find_folder(folder);
  if (!is_changed || at == nullptr || at->running == nullptr) return;
  at->running->generation()->set_interchangeable(is_so || at->running->settings().interchangeable);
  if (hooks_.any_changed) hooks_.any_changed();
}

/// Posted, not called directly: a listener may add the service again.
void ServiceRegistry::notify_changed(const Slot& at) {
  executor_.post([this, folder = at.folder] {
    if (hooks_.folder_changed) hooks_.folder_changed(folder);
    if (hooks_.any_changed) hooks_.any_changed();
  });
}

// ---------------------------------------------------------------- reports from hosting

void ServiceRegistry::report_step(const std::string& folder, const std::string& step, Slot::Lease lease) {
  if (stopping_) return;
  Slot& at = slot(folder);
  at.step = step;
  if (std::exchange(at.lease, lease) != Slot::Lease::none || lease != Slot::Lease::none) at.reason.reset();
  if (at.running != nullptr || !at.last_good) cancel_retry(at);  // this is the try
  if (!at.is_occupied() && at.activity != Activity::stopping) publish(at, ServiceStatus::starting);
}

void ServiceRegistry::report_failure(const std::string& folder, FailureReason reason) {
  if (stopping_) return;
  Slot& at = slot(folder);
  at.order = Order::run;
  at.lease = {};
  cancel_retry(at);
  if (!at.is_retry) at.has_given_up = false;
  cancel_finishing(at);  // its candidate is no longer what the folder has
  at.folder_differs = true;
  const Origin of_candidate = std::exchange(at.origin, Origin::folder);
  reject(at, std::move(reason));
  at.origin = of_candidate;
}

void ServiceRegistry::report_problem(const std::string& folder, std::string problem) {
  const auto found = slots_.find(folder);
  if (found == slots_.end() || found->second->problem == problem) return;
  if (!problem.empty()) log_.warn("Hosting", "{}: {}", folder, problem);
  found->second->problem = std::move(problem);
  notify_changed(*found->second);
}

void ServiceRegistry::report_page(const std::string& folder, bool has_page) {
  const auto found = slots_.find(folder);
  if (found == slots_.end() || std::exchange(found->second->has_page, has_page) == has_page) return;
  notify_changed(*found->second);
}

void ServiceRegistry::report_program(const std::string& folder, std::string digest) {
  if (const auto found = slots_.find(folder); found != slots_.end())
    found->second->program = std::move(digest);
}

void ServiceRegistry::report_folder_problems(std::vector<std::string> problems) {
  for (const std::string& problem : problems)
    if (std::ranges::find(folder_problems_, problem) == folder_problems_.end())
      log_.warn("Hosting", "{}", problem);
  folder_problems_ = std::move(problems);
}

void ServiceRegistry::report_start_failure(const std::string& folder, FailureReason reason) {
  Slot& at = slot(folder);
  const bool is_retry = std::exchange(at.is_retry, false) && at.running == nullptr && at.is_idle();
  if (stopping_) return;
  if (is_retry) return schedule_restart(at, std::move(reason));
  report_failure(folder, reason);
  if (at.status != ServiceStatus::failed) return;
  at.failures.clear();
  at.has_given_up = true;
  at.final_failure = std::move(reason.message);
  update_slow_retry(at);
}

void ServiceRegistry::mark_pending(const std::string& folder) {
  const auto found = slots_.find(folder);
  if (found == slots_.end() || std::exchange(found->second->pending, true)) return;
  log_.info("Registry",
            "{}: its folder has changed, but reload = \"manual\" is set; load the new version with "
            "`p2p_admin service reload {}`",
            found->second->service, found->second->service);
  notify_changed(*found->second);
}

bool ServiceRegistry::apply(const std::string& folder, ServiceSettings settings, std::string content) {
  const auto found = slots_.find(folder);
  if (stopping_ || found == slots_.end()) return false;
  Slot& at = *found->second;
  const bool runs = at.running != nullptr && at.candidate == nullptr && at.queued == nullptr &&
                    at.finishing == nullptr && at.order == Order::run;
  if (!runs || at.running->program() != nullptr || at.running->settings().role != settings.role ||
      at.running->settings().exclusive != settings.exclusive ||
      at.running->settings().process != settings.process)
    return false;
  if (add_vars && add_vars(folder, at.service, settings)) return false;  // the load reports it
  if (at.applying) {
    at.applying->next.emplace(std::move(settings), std::move(content));
    return true;
  }
  at.applying.emplace();
  at.restart_policy = settings.restart;
  at.start_timeout = settings.start;
  at.running->apply(std::move(settings),
                    [this, folder, number = at.running->number(), content](auto failure) {
                      const auto slot = slots_.find(folder);
                      const LiveService* live = slot == slots_.end() ? nullptr : slot->second->running.get();
                      if (live != nullptr && live->number() == number && slot->second->applying)
                        on_settings_applied(*slot->second, content, std::move(failure));
                    });
  return true;
}

void ServiceRegistry::on_settings_applied(Slot& at, const std::string& content,
                                          std::optional<FailureReason> failure) {
  const auto ended = *std::exchange(at.applying, std::nullopt);
  if (failure) {
    reject(at, *std::move(failure));
  } else {
    at.pending = false;
    at.update_reason.reset();
    publish(at, ServiceStatus::running);
    if (hooks_.loaded) hooks_.loaded(at.service, content, true);
    log_.info("Registry", "{}: new settings applied without a reload", at.service);
    notify_changed(at);
  }
  apply_next(at, ended);
}

void ServiceRegistry::apply_next(Slot& at, const Slot::SettingsChange& ended) {
  if (ended.next && !apply(at.folder, ended.next->first, ended.next->second)) request_reload(at.folder);
}

void ServiceRegistry::change_config(const std::string& folder, Value config,
                                    std::function<void(const FailureReason&)> on_refusal) {
  Slot& at = slot(folder);
  ServiceSettings settings = at.running->settings();
  settings.config = std::move(config);
  if (at.running->program() != nullptr) {
    if (at.activity != Activity::idle) return;  // the waiting version gets the values
    if (const std::string why = at.running->instance().obstacle_to_restart(); !why.empty())
      return on_refusal({"account", why, {}, 0, 0, {}});
    at.on_refusal = std::move(on_refusal);
    return renew(at, {at.running->instance().factory(), std::move(settings)}, Origin::renewal);
  }
  at.applying.emplace();
  at.running->apply(std::move(settings), [this, folder, number = at.running->number(),
                                          on_refusal = std::move(on_refusal)](const auto& failure) {
    const auto found = slots_.find(folder);
    if (found == slots_.end()) return;
    Slot& now = *found->second;
    if (now.running == nullptr || now.running->number() != number || !now.applying) return;
    const auto ended = *std::exchange(now.applying, std::nullopt);
    failure ? on_refusal(*failure) : publish(now, ServiceStatus::running);
    notify_changed(now);
    apply_next(now, ended);
  });
}

void ServiceRegistry::forget_failed_update(const std::string& folder) {
  Slot& at = slot(folder);
  at.update_reason.reset();
  notify_changed(at);
}

// ---------------------------------------------------------------- removed and disabled services

void ServiceRegistry::remove(const std::string& folder) {
  const auto found = slots_.find(folder);
  if (found == slots_.end()) return;
  found->second->order = Order::remove;
  stop_service(*found->second);
}

void ServiceRegistry::disable(const std::string& folder, std::string why, Slot::Lease lease) {
  if (stopping_) return;
  Slot& at = slot(folder);
  const bool was_disabled = at.order == Order::disable && at.status == ServiceStatus::stopped;
  at.order = Order::disable;
  at.lease = lease;
  at.disabled_reason = std::move(why);
  if (!was_disabled) log_.info("Registry", "{}: {}", at.service, at.disabled_reason);
  stop_service(at);
}

/// Ends everything that runs for this folder, as `order` wants; `finish_stop` follows.
void ServiceRegistry::stop_service(Slot& at) {
  at.applying.reset();
  at.last_good = nullptr;
  cancel_retry(at);
  cancel_finishing(at);
  if (at.is_halting()) return;  // `on_halted` checks `order`
  if (at.candidate != nullptr) {
    at.candidate->cancel_initialize();
    return start_queued_change(at);  // ends the candidate first, then comes back here
  }
  if (at.activity == Activity::stopping) return;
  if (at.running == nullptr && at.ending_versions == 0) return finish_stop(at);
  at.activity = Activity::stopping;
  publish(at, ServiceStatus::stopping);
  if (at.order == Order::remove)
    log_.info("Registry", "{}: its folder was removed, stopping the service", at.service);
  if (at.running == nullptr) return on_stopped(at.folder);
  retire(std::move(at.running), true, [this, folder = at.folder] { on_stopped(folder); });
}

void ServiceRegistry::on_stopped(const std::string& folder) {
  const auto found = slots_.find(folder);
  if (found == slots_.end()) return;
  Slot& stopped = *found->second;  // not erased while it is stopping
  const auto have_all_ended = [&stopped] { return stopped.ending_versions == 0; };
  wait_until(have_all_ended, [this, &stopped] {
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
  publish(at, ServiceStatus::stopped);
  notify_changed(at);
  if (stopping_) stop_next();
}

void ServiceRegistry::erase(Slot& at) {
  const std::string service = at.service, folder = at.folder;
  cancel_retry(at);
  if (at.queued != nullptr) at.queued->instance->unload();
  notify_changed(at);
  slots_.erase(folder);
  if (Slot* other = slot_of(service))
    publish(*other, other->status);  // another folder that claimed the name as well
  else
    methods_.remove(service);
  offer_free_name(service, folder);
  if (stopping_) stop_next();
}

// ---------------------------------------------------------------- the end of the node

std::vector<LiveService*> ServiceRegistry::live_versions() const {
  std::vector<LiveService*> all;
  for (const auto& [folder, slot] : slots_)
    for (LiveService* live : {slot->running.get(), slot->candidate.get(), slot->halted.get()})
      if (live != nullptr) all.push_back(live);
  for (const auto& live : retiring_) all.push_back(live.get());
  return all;
}

/// Services can block the loop one after the other, so the timeouts that they have raised add up.
std::chrono::milliseconds ServiceRegistry::longest_stop_timeout() const {
  std::chrono::milliseconds longest{0}, raised{0};
  for (const LiveService* live : live_versions()) {
    const ServiceSettings& settings = live->settings();
    longest = std::max({longest, settings.stop, longest_program_change(settings)});
    if (settings.stop > times_.stop) raised += settings.stop;
  }
  return std::max(longest, raised);
}

void ServiceRegistry::stop_all(Job done) {
  stopping_ = true;
  on_stopped_ = std::move(done);
  for (LiveService* live : live_versions()) live->limit_drain();
  for (const auto& [folder, slot] : slots_) {
    cancel_retry(*slot);
    cancel_finishing(*slot);
    if (slot->candidate != nullptr) slot->candidate->cancel_initialize();
    if (slot->queued != nullptr) std::exchange(slot->queued, nullptr)->instance->unload();
    if (slot->candidate != nullptr && !slot->is_initializing()) {
      if (!slot->is_halting()) slot->activity = Activity::idle;
      retire(std::move(slot->candidate), false, {});
    }
  }
  executor_.post([this] { stop_next(); });
}

void ServiceRegistry::stop_next() {
  std::vector<std::string> running, remaining;  // `remaining` includes services that are being stopped
  Dependencies all = declared_dependencies();
  bool starting = false;
  for (const auto& [folder, slot] : slots_) {
    if (slot->running != nullptr) running.push_back(slot->service);
    starting = starting || slot->is_initializing() || slot->is_halting();
  }
  remaining = running;
  for (const auto& live : retiring_) {
    remaining.push_back(live->name());
    all[live->name()] = without_node_suffix(live->info().dependencies);
  }
  if (remaining.empty() && !starting && on_stopped_) return executor_.post(std::move(on_stopped_));
  for (auto& [service, needs] : all)
    if (service != "system") needs.push_back("system");  // it starts first and stops last
  std::vector<std::string> next = next_to_stop(all, remaining);
  if (next.empty()) next = running;  // a reload has created a dependency cycle
  for (const std::string& service : next) {
    Slot* at = slot_of(service);
    if (at == nullptr || at->running == nullptr || is_relay_in_use(at->running.get())) continue;
    publish(*at, ServiceStatus::stopping);
    const bool stays = at->running->instance().outlives_node();
    if (stays) {
      at->detached = at->listing();
      at->running->instance().detach();
    }
    retire(std::move(at->running), !stays, {});
  }
}

// ---------------------------------------------------------------- descriptions

bool ServiceRegistry::is_settled() const {
  return std::none_of(slots_.begin(), slots_.end(), [](const auto& entry) {
    const Slot& at = *entry.second;
    return at.running == nullptr && at.status == ServiceStatus::starting && !at.has_waited_long &&
           at.held_generation == nullptr && at.step != manual_start_step && at.lease == Slot::Lease::none;
  });
}

std::size_t ServiceRegistry::count(ServiceStatus status) const {
  return static_cast<std::size_t>(std::count_if(
      slots_.begin(), slots_.end(), [&](const auto& entry) { return entry.second->status == status; }));
}

const ServiceSlot* ServiceRegistry::find_folder(std::string_view folder) const {
  const auto found = slots_.find(folder);
  return found == slots_.end() ? nullptr : found->second.get();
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
    const bool shadowed = slot_of(slot->service) != slot.get() || services.find(slot->service) != nullptr;
    services.set(shadowed ? folder : slot->service, slot->describe(dependencies_.runner.node_id()));
  }
  return services;
}

Value ServiceRegistry::describe(std::string_view name) const {
  const Slot* at = slot_of(name);
  return at == nullptr ? Value() : at->describe(dependencies_.runner.node_id());
}

}  // namespace p2p
