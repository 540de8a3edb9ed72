#include "framework/service_publisher.hpp"

#include <algorithm>

#include "framework/viewer_reason.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds compile_wait{10};  // calls to a service that is being compiled wait this long
constexpr std::chrono::seconds held_call_wait{30};  // for a method that only the new version has

}  // namespace

void ServicePublisher::publish(ServiceSlot& at, ServiceStatus status) {
  at.status = status;
  const ServiceSlot* holder = slots_.of_service(at.service);
  if (holder != &at && holder != nullptr && holder->is_occupied()) return;
  if (at.running != nullptr)
    at.running->generation()->set_interchangeable(at.running->settings().interchangeable ||
                                                  interchangeable_.contains(at.folder));
  methods_.publish(entry_of(at));
}

ServiceEntry ServicePublisher::entry_of(const ServiceSlot& at) const {
  const ServiceStatus status = at.status;
  ServiceEntry entry;
  entry.name = at.service;
  if (at.folder != at.service && at.is_called_by_folder()) entry.folder_name = at.folder;
  entry.status = status;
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
  return entry;
}

void ServicePublisher::set_interchangeable(const std::string& folder, bool is_so) {
  const bool is_changed = is_so ? interchangeable_.insert(folder).second : interchangeable_.erase(folder) > 0;
  const ServiceSlot* const at = slots_.of_folder(folder);
  if (!is_changed || at == nullptr || at->running == nullptr) return;
  at->running->generation()->set_interchangeable(is_so || at->running->settings().interchangeable);
  if (listeners_.any_changed) listeners_.any_changed();
}

void ServicePublisher::notify_changed(const ServiceSlot& at) {
  executor_.post([this, folder = at.folder] {
    if (listeners_.folder_changed) listeners_.folder_changed(folder);
    if (listeners_.any_changed) listeners_.any_changed();
  });
}

void ServicePublisher::notify_any_changed() {
  if (listeners_.any_changed) executor_.post([this] { listeners_.any_changed(); });
}

void ServicePublisher::notify_loaded(const std::string& service, const std::string& hash, bool succeeded) {
  if (listeners_.loaded) listeners_.loaded(service, hash, succeeded);
}

}  // namespace p2p
