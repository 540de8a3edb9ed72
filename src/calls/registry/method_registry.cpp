#include "registry/method_registry.hpp"

#include <algorithm>

#include <p2p/detail/nearest.hpp>

namespace p2p {
namespace {

std::string hint(const std::string& name) {
  return name.empty() ? std::string() : "did you mean " + name + "?";
}

Error with_hint(Error error, std::string hint) {
  if (!hint.empty()) error.with("hint", std::move(hint));
  return error;
}

/// During a reload, work of the old version may still run when the new one gets its first call.
void continue_limits(const ServiceEntry& before, const ServiceEntry& next) {
  const GenerationPtr& old = before.offered_generation();
  if (old == nullptr) return;
  if (next.own_generation != nullptr) next.own_generation->share_limiters(*old);
  if (next.generation != nullptr) next.generation->share_limiters(*old);
}

}  // namespace

std::string_view status_name(ServiceStatus status) noexcept {
  switch (status) {
    case ServiceStatus::starting: return "starting";
    case ServiceStatus::running: return "running";
    case ServiceStatus::stopping: return "stopping";
    case ServiceStatus::stopped: return "stopped";
    case ServiceStatus::error: return "error";
    case ServiceStatus::failed: return "failed";
    case ServiceStatus::pending: return "pending";
  }
  return "";
}

const ServiceEntry* RegistrySnapshot::find_folder(std::string_view name) const noexcept {
  for (const auto& [service, entry] : services)
    if (entry->folder_name == name) return entry.get();
  return nullptr;
}

MethodRegistry::MethodRegistry() : current_(std::make_shared<RegistrySnapshot>()) {}

void MethodRegistry::publish(ServiceEntry entry) {
  const std::string name = entry.name;
  if (const auto current = snapshot(); current->services.contains(name))
    continue_limits(*current->find(name), entry);
  replace(name, std::make_shared<const ServiceEntry>(std::move(entry)));
}

void MethodRegistry::remove(std::string_view service) { replace(service, nullptr); }

void MethodRegistry::replace(std::string_view service, std::shared_ptr<const ServiceEntry> entry) {
  {
    const std::lock_guard lock(mutex_);
    auto next = std::make_shared<RegistrySnapshot>(*current_);
    next->version = current_->version + 1;
    if (entry != nullptr)
      next->services.insert_or_assign(std::string(service), std::move(entry));
    else if (const auto found = next->services.find(service); found != next->services.end())
      next->services.erase(found);
    next->has_folder_names = std::ranges::any_of(
        next->services, [](const auto& service) { return !service.second->folder_name.empty(); });
    current_ = std::move(next);
    version_.store(current_->version, std::memory_order_release);
  }
  for (Listener& listener : listeners_) listener(service);
}

std::shared_ptr<const RegistrySnapshot> MethodRegistry::snapshot() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

std::vector<std::string> MethodRegistry::public_paths() const {
  std::vector<std::string> paths;
  for (const auto& [name, entry] : snapshot()->services) {
    const GenerationPtr& offered = entry->offered_generation();
    if (offered == nullptr || entry->status != ServiceStatus::running) continue;
    for (const MethodEntry* method : offered->methods())
      if (method->is_public) paths.push_back(method->path);
  }
  std::sort(paths.begin(), paths.end());
  return paths;
}

Error no_such_service(const RegistrySnapshot& snapshot, std::string_view service) {
  std::vector<std::string> known;
  for (const auto& [name, entry] : snapshot.services) known.push_back(name);
  std::sort(known.begin(), known.end());
  return with_hint(Error(Errc::service_not_found, "no service " + std::string(service.substr(0, 64))),
                   hint(nearest(service, known)));
}

Error no_such_method(const Generation& generation, std::string_view method, bool public_only) {
  std::vector<std::string> known;
  for (const MethodEntry* entry : generation.methods())
    if (entry->is_public || !public_only) known.push_back(entry->name);
  const std::string close = nearest(method, known);
  return with_hint(Error(Errc::method_not_found,
                         "no method " + generation.service() + '/' + std::string(method.substr(0, 64))),
                   hint(close.empty() ? close : generation.service() + '/' + close));
}

Error not_running(const ServiceEntry& entry) {
  const auto message = [&](std::string_view fallback) {
    return "service " + entry.name + ' ' + (entry.reason.empty() ? std::string(fallback) : entry.reason);
  };
  switch (entry.status) {
    case ServiceStatus::stopping:
      return Error(Errc::draining, message("is stopping"), Value{{"retry_after", 1}, {"sent", false}});
    case ServiceStatus::stopped:
      return Error(Errc::service_not_found, message("is stopped"), Value{{"sent", false}});
    case ServiceStatus::starting:
      return Error(Errc::unavailable, message("is starting"),
                   Value{{"retry_after", entry.retry_after}, {"sent", false}});
    case ServiceStatus::running:
      return Error(Errc::unavailable, message("is being reloaded"),
                   Value{{"retry_after", entry.retry_after}, {"sent", false}});
    case ServiceStatus::error:
    case ServiceStatus::failed:
    case ServiceStatus::pending: break;
  }
  return Error(
      Errc::unavailable, message("is not running"),
      Value{{"retry_after", entry.retry_after}, {"status", status_name(entry.status)}, {"sent", false}});
}

}  // namespace p2p
