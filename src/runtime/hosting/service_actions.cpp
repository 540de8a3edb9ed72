#include "hosting/service_actions.hpp"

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

}  // namespace

std::string_view action_name(ServiceAction action) noexcept {
  return names[static_cast<std::size_t>(action)];
}

std::optional<ServiceAction> action_of(std::string_view name) noexcept {
  for (std::size_t i = 0; i < std::size(names); ++i)
    if (names[i] == name) return static_cast<ServiceAction>(i);
  return std::nullopt;
}

ServiceActions::ServiceActions(Executor& loop, ServiceRegistry& registry, ServicesFolder& folder)
    : loop_(loop), registry_(registry), folder_(folder) {
  registry_.on_folder_changed([this](const std::string& moved) { check_finished(moved); });
}

ServiceActions::~ServiceActions() {
  registry_.on_folder_changed({});
  for (auto& [folder, waiting] : pending_) loop_.cancel(waiting.timer);
}

void ServiceActions::run(ServiceAction action, std::string_view service, std::chrono::milliseconds limit,
                         Done done) {
  const ServiceSlot* slot = registry_.find(service);
  if (slot == nullptr) return done(fail(no_such_service(registry_, service)));
  const std::string folder = slot->folder;
  if (const auto other = pending_.find(folder); other != pending_.end())
    return done(fail(Errc::conflict, (other->second.action == ServiceAction::enable ? "an " : "a ") +
                                         std::string(action_name(other->second.action)) + " of " +
                                         slot->service +
                                         " is already running; try again when it has finished"));
  const bool later = action == ServiceAction::restart && !slot->is_idle();
  if (!later)
    if (auto begun = begin(action, *slot); !begun) return done(fail(std::move(begun.error())));
  PendingAction& waiting = pending_[folder];
  waiting.action = action;
  waiting.has_started = !later;
  waiting.service = service;
  waiting.done = std::move(done);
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
    if (const std::string problem = registry.proxy_problem(service); result && !problem.empty())
      result = fail(Errc::conflict, service + " is running, but " + problem);
    done(std::move(result));
  };
}

void ServiceActions::run_as(Role role, ServiceAction action, std::string_view service,
                            std::chrono::milliseconds limit, Done done) {
  const ServiceSlot* slot = registry_.find(service);
  if (slot != nullptr && slot->is_program)
    done = unless_proxies_are_stale(registry_, slot->service, std::move(done));
  const bool ends_commands = slot != nullptr && slot->folder == "system" &&
                             (action == ServiceAction::reload || action == ServiceAction::restart);
  if (role == Role::admin || !ends_commands) return run(action, service, limit, std::move(done));
  // The action would wait, and then end an instance that the guard has not seen.
  if (!slot->is_idle() || pending_.contains(slot->folder))
    return done(
        fail(Errc::conflict, "the system service is being started or changed; try again when it is running"));
  if (auto closed = guard_.close(); !closed) return done(fail(std::move(closed.error())));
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

Result<void> ServiceActions::begin(ServiceAction action, const ServiceSlot& slot) {
  const std::string folder = slot.folder, service = slot.service;
  const bool builtin = folder == "system";
  switch (action) {
    case ServiceAction::disable:
      if (builtin)
        return fail(Errc::conflict,
                    "the system service is built in and other services need it, so it cannot be disabled; "
                    "to restrict it, use the settings under [system] in the node's config.toml");
      return folder_.disable(folder);
    case ServiceAction::enable: return builtin ? Result<void>() : folder_.enable(folder);
    case ServiceAction::reload: return force_load(folder, service);
    case ServiceAction::restart:
      if (slot.running == nullptr && slot.is_idle()) return force_load(folder, service);
      if (const std::string why = slot.running ? slot.running->instance().obstacle_to_restart() : "";
          !why.empty())
        return fail(Errc::unavailable, service + ": " + why);
      if (registry_.restart(folder)) return {};
      return fail(Errc::conflict, service + " is being stopped; try again when it has stopped");
  }
  return {};
}

Result<void> ServiceActions::force_load(const std::string& folder, const std::string& service) {
  if (folder_.is_disabled(folder))
    return fail(
        Error(Errc::conflict, service + " is disabled").with("hint", "p2p_admin service enable " + service));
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
  if (waiting == pending_.end() || is_busy(folder)) return;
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
      return fail(
          failure_error("the old version is still running, the new one failed: ", *slot->update_reason));
    if (slot->status == ServiceStatus::stopped)
      return fail(Errc::conflict, slot->service + " is stopped: " + slot->disabled_reason);
    if (slot->status != ServiceStatus::running && slot->reason)
      return fail(failure_error(slot->service + " is not running: ", *slot->reason));
  }
  return registry_.describe(slot->service);
}

}  // namespace p2p
