#include "hosting/service_actions.hpp"

#include <algorithm>
#include <utility>

#include <p2p/detail/nearest.hpp>

namespace p2p {
namespace {

constexpr std::string_view names[] = {"reload", "restart", "disable", "enable"};

Error no_such_service(const ServiceRegistry& registry, std::string_view service) {
  Error error(Errc::service_not_found, "no service " + std::string(service.substr(0, 64)));
  const std::string close = nearest(service, registry.names());
  if (!close.empty()) error.with("hint", "did you mean " + close + "?");
  return error;
}

Error failure_error(std::string message, const FailureReason& reason) {
  return Error(Errc::unavailable, std::move(message) + reason.text(), Value{{"reason", reason.to_value()}});
}

bool ends_admin_commands(Role role, ServiceAction action, const ServiceSlot* slot) {
  return role != Role::admin && slot != nullptr && slot->folder == "system" &&
         (action == ServiceAction::reload || action == ServiceAction::restart);
}

bool begins_later(ServiceAction action, const ServiceSlot& slot) {
  return action == ServiceAction::restart && !slot.is_idle() &&
         !(slot.is_recovering() && slot.is_initializing());
}

bool loads_folder(ServiceAction action, const ServiceSlot& slot) {
  return action == ServiceAction::reload ||
         (action == ServiceAction::restart && slot.running == nullptr && slot.is_idle());
}

/// A service that stops first is started again when its successor fails, so its old version has not kept running.
ServiceActions::Done naming_restart(const ServiceRegistry& registry, const ServiceSlot& slot,
                                    ServiceActions::Done done) {
  const std::uint64_t before = slot.running == nullptr ? 0 : slot.running->number();
  return [&registry, folder = slot.folder, before, done = std::move(done)](Result<Value> result) mutable {
    const ServiceSlot* const now = registry.find_folder(folder);
    const bool has_failed = !result && !result.error().detail()["reason"].is_null();
    if (has_failed && now != nullptr && now->update_reason && now->running != nullptr &&
        now->running->number() != before)
      result = fail(
          failure_error("the old version was restarted, because the new one failed: ", *now->update_reason));
    done(std::move(result));
  };
}

}  // namespace

std::string_view action_name(ServiceAction action) noexcept {
  return names[static_cast<std::size_t>(action)];
}

std::optional<ServiceAction> action_of(std::string_view name) noexcept {
  for (std::size_t i = 0; i < std::size(names); ++i)
    if (names[i] == name) return static_cast<ServiceAction>(i);
  return std::nullopt;
}

ServiceActions::ServiceActions(Executor& loop, ServiceRegistry& registry, ServiceLoader& folder)
    : loop_(loop), registry_(registry), folder_(folder) {
  registry_.publisher().on_folder_changed([this](const std::string& moved) { check_finished(moved); });
}

ServiceActions::~ServiceActions() {
  registry_.publisher().on_folder_changed({});
  for (auto& [folder, waiting] : pending_) loop_.cancel(waiting.timer);
}

Result<const ServiceSlot*> ServiceActions::find_free(std::string_view service) const {
  const ServiceSlot* slot = registry_.find(service);
  if (slot == nullptr) return fail(no_such_service(registry_, service));
  if (const auto other = pending_.find(slot->folder); other != pending_.end())
    return fail(Errc::conflict, (other->second.action == ServiceAction::enable ? "an " : "a ") +
                                    std::string(action_name(other->second.action)) + " of " + slot->service +
                                    " is already running; try again when it has finished");
  return slot;
}

Result<bool> ServiceActions::check(Role role, ServiceAction action, std::string_view service) {
  if (const ServiceSlot* system = registry_.find(service); ends_admin_commands(role, action, system)) {
    if (auto closed = close_system(*system); !closed) return fail(closed.error());
    guard_.reopen();
  }
  const Result<const ServiceSlot*> slot = find_free(service);
  if (!slot) return fail(slot.error());
  if (!begins_later(action, **slot))
    if (auto possible = check_begin(action, **slot); !possible) return fail(possible.error());
  return folder_.is_disabled((*slot)->folder);
}

void ServiceActions::run(ServiceAction action, std::string_view service, std::chrono::milliseconds limit,
                         Done done, Until until) {
  const Result<const ServiceSlot*> found = find_free(service);
  if (!found) return done(fail(found.error()));
  const ServiceSlot* slot = *found;
  const std::string folder = slot->folder;
  const bool later = begins_later(action, *slot);
  done = naming_restart(registry_, *slot, std::move(done));
  if (!later)
    if (auto begun = begin(action, *slot); !begun) return done(fail(std::move(begun.error())));
  wait_for(folder, {action, until, std::string(service), std::move(done), 0, !later}, limit);
}

void ServiceActions::load_installed(std::string_view service, std::chrono::milliseconds limit, Done done) {
  const Result<const ServiceSlot*> found = find_free(service);
  if (!found) return done(fail(found.error()));
  const std::string folder = (*found)->folder;
  if (auto possible = check_begin(ServiceAction::reload, **found); !possible)
    return done(fail(possible.error()));
  if (!folder_.load_installed(folder))
    return done(fail(Errc::service_not_found, "the folder " + folder + " no longer exists"));
  wait_for(folder, {ServiceAction::reload, Until::long_wait, std::string(service), std::move(done)}, limit);
}

void ServiceActions::wait_for(const std::string& folder, PendingAction action,
                              std::chrono::milliseconds limit) {
  PendingAction& waiting = pending_[folder] = std::move(action);
  waiting.timer = loop_.post_at(loop_.clock().now() + limit, [this, folder, limit] {
    const auto late = pending_.find(folder);
    if (late == pending_.end()) return;
    if (!is_busy(folder)) return finish(folder, outcome(late->second.action, folder));
    finish(folder, fail(timeout_error(folder, late->second, limit)));
  });
  check_finished(folder);  // it may have finished already
}

/// The program may have a new port, so it is not enough that it runs.
static ServiceActions::Done unless_proxies_are_stale(const ServiceRegistry& registry, std::string service,
                                                     ServiceActions::Done done) {
  return [&registry, service = std::move(service), done = std::move(done)](Result<Value> result) mutable {
    if (const std::string problem = registry.program_listings().proxy_problem(service);
        result && !problem.empty())
      result = fail(Errc::conflict, service + " is running, but " + problem);
    done(std::move(result));
  };
}

Result<void> ServiceActions::close_system(const ServiceSlot& slot) {
  // The action would wait, and then end an instance that the guard has not seen.
  if (!slot.is_idle() || pending_.contains(slot.folder))
    return fail(Errc::conflict,
                "the system service is being started or changed; try again when it is running");
  return guard_.close();
}

void ServiceActions::run_as(Role role, ServiceAction action, std::string_view service,
                            std::chrono::milliseconds limit, Done done) {
  const ServiceSlot* slot = registry_.find(service);
  if (slot != nullptr && slot->is_program)
    done = unless_proxies_are_stale(registry_, slot->service, std::move(done));
  if (slot != nullptr && role == Role::admin && action == ServiceAction::restart && on_admin_restart)
    on_admin_restart(slot->folder);
  if (!ends_admin_commands(role, action, slot)) return run(action, service, limit, std::move(done));
  if (auto closed = close_system(*slot); !closed) return done(fail(std::move(closed.error())));
  run(action, service, limit, [this, done = std::move(done)](Result<Value> result) mutable {
    guard_.reopen();
    done(std::move(result));
  });
}

Error ServiceActions::timeout_error(const std::string& folder, const PendingAction& waiting,
                                    std::chrono::milliseconds limit) const {
  const ServiceSlot* at = registry_.find_folder(folder);
  return {Errc::timeout,
          "the " + std::string(action_name(waiting.action)) + " of " + waiting.service +
              (waiting.has_started ? " has not finished within " : " could not start within ") +
              std::to_string(limit.count()) + " ms" +
              (at == nullptr || at->step.empty() ? "" : " (" + at->step + ")") +
              (waiting.has_started ? "; it continues" : "; nothing was changed") +
              ", see `GET /local/services` for the state"};
}

Result<void> ServiceActions::check_begin(ServiceAction action, const ServiceSlot& slot) const {
  if (action == ServiceAction::disable && slot.folder == "system")
    return fail(Errc::conflict,
                "the system service is built in and other services need it, so it cannot be disabled; "
                "to restrict it, use the settings under [system] in the node's config.toml");
  if (loads_folder(action, slot) && folder_.is_disabled(slot.folder))
    return fail(Error(Errc::conflict, slot.service + " is disabled")
                    .with("hint", "p2p_admin service enable " + slot.service));
  if (action != ServiceAction::restart || slot.running == nullptr) return {};
  if (const std::string why = slot.running->instance().obstacle_to_restart(); !why.empty())
    return fail(Errc::unavailable, slot.service + ": " + why);
  return {};
}

Result<void> ServiceActions::begin(ServiceAction action, const ServiceSlot& slot) {
  if (auto possible = check_begin(action, slot); !possible) return possible;
  const std::string folder = slot.folder, service = slot.service;
  if (action == ServiceAction::disable) return folder_.disable(folder);
  if (action == ServiceAction::enable) return folder == "system" ? Result<void>() : folder_.enable(folder);
  if (loads_folder(action, slot)) return force_load(folder);
  if (registry_.restart(folder)) return {};
  return fail(Errc::conflict, service + " is being stopped; try again when it has stopped");
}

Result<void> ServiceActions::force_load(const std::string& folder) {
  if (folder == "system")
    registry_.request_reload(folder);
  else if (!folder_.reload(folder))
    return fail(Errc::service_not_found, "the folder " + folder + " no longer exists");
  return {};
}

bool ServiceActions::is_busy(const std::string& folder) const {
  const ServiceSlot* slot = registry_.find_folder(folder);
  return folder_.is_busy(folder) || (slot != nullptr && !slot->is_idle());
}

void ServiceActions::check_finished(const std::string& folder) {
  const auto waiting = pending_.find(folder);
  if (waiting == pending_.end() || folder_.is_busy(folder)) return;
  // A rollback must be able to replace a version that waits for calls, for its start, or for a dependency that may never run.
  if (const ServiceSlot* slot = registry_.find_folder(folder);
      waiting->second.until == Until::long_wait && slot != nullptr &&
      (slot->waits_for_long_calls() || slot->has_long_start() ||
       slot->activity == ServiceSlot::Activity::waiting))
    return finish(folder, registry_.describe(slot->service));
  if (is_busy(folder)) return;
  if (!waiting->second.has_started) {
    waiting->second.has_started = true;
    const ServiceSlot* slot = registry_.find_folder(folder);
    if (slot == nullptr) return finish(folder, outcome(waiting->second.action, folder));
    if (auto begun = begin(waiting->second.action, *slot); !begun)
      return finish(folder, fail(std::move(begun.error())));
    if (is_busy(folder)) return;
  }
  finish(folder, outcome(waiting->second.action, folder));
}

void ServiceActions::finish(const std::string& folder, Result<Value> result) {
  const auto found = pending_.find(folder);
  PendingAction waiting = std::move(found->second);
  pending_.erase(found);
  loop_.cancel(waiting.timer);
  waiting.done(std::move(result));
}

Result<Value> ServiceActions::outcome(ServiceAction action, const std::string& folder) const {
  const ServiceSlot* slot = registry_.find_folder(folder);
  if (slot == nullptr) return fail(Errc::service_not_found, "the folder " + folder + " was removed");
  if (action != ServiceAction::disable) {
    if (slot->update_reason)
      return fail(failure_error(slot->running != nullptr
                                    ? "the old version is still running, the new one failed: "
                                    : "the old version is not running, and the new one failed: ",
                                *slot->update_reason));
    if (slot->status == ServiceStatus::stopped)
      return fail(Errc::conflict, slot->service + " is stopped: " + slot->disabled_reason);
    if (slot->status != ServiceStatus::running && slot->reason)
      return fail(failure_error(slot->service + " is not running: ", *slot->reason));
    if (action == ServiceAction::restart && slot->running != nullptr && slot->running->is_unlisted())
      return fail(Errc::timeout, slot->service +
                                     " is not ready yet: it runs only for its release command, which "
                                     "continues; see `p2p_admin status`");
  }
  return registry_.describe(slot->service);
}

}  // namespace p2p
