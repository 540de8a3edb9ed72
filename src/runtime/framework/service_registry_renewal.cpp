// How a service starts again although its folder has not changed: after a crash, or for a new address; see service_registry.cpp.
//
// A program's restart, changed variable or crash needs no loading: `renew` makes a candidate from the files that ran last.
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds move_retry_pause{30};

}  // namespace

/// The process of a running service has ended.
void ServiceRegistry::on_process_exit(const std::string& folder, std::uint64_t number, std::string why) {
  Slot* const found = slots_.of_folder(folder);
  if (is_stopping_ || found == nullptr) return;
  Slot& at = *found;
  if (at.predecessor && at.predecessor->number == number) at.predecessor.reset();
  if (at.running == nullptr || at.running->number() != number) return;
  at.applying.reset();
  const bool is_program = at.running->program() != nullptr;
  FailureReason reason{"run", is_program ? why : "its process " + why, {}, 0, 0, {}};
  at.last_crash = std::make_unique<Slot::Crash>(executor_.clock().now(), reason.message,
                                                std::string(at.running->instance().content_hash()),
                                                at.running->settings().config);
  versions_.retire(std::move(at.running), false, {});
  if (at.activity == Activity::idle && at.queued == nullptr) {
    if (return_to_predecessor(at, reason)) return;
    at.origin = Origin::renewal;
    at.is_program = is_program;
    return failures_.schedule_restart(at, std::move(reason));
  }
  if (is_program) publisher_.notify_changed(at);
  reason.service = at.folder;
  log_.error("Hosting", "{}: {}; another version is being started", at.service, reason.text());
  at.reason = std::move(reason);
  publisher_.publish(at, ServiceStatus::starting);
}

/// The running version has crashed while it was finishing its calls.
void ServiceRegistry::replace_crashed(Slot& at) {
  if (at.candidate != nullptr) return start(at, Activity::starting);
  failures_.schedule_restart(at, at.reason.value_or(FailureReason()));
}

/// A retry is due: starts the last good version of a program, or else loads the folder again.
void ServiceRegistry::retry(Slot& at) {
  if (at.running == nullptr) ++at.restarts;
  if (at.running == nullptr && at.last_good) {
    if (at.activity == Activity::idle) renew(at, *at.last_good, Origin::renewal);
    return;
  }
  at.is_retry = true;
  const std::string folder = at.folder;  // a copy, in case the reload erases the slot
  request_reload(folder);
}

/// Proxies are given the node's current address:
///   1. A program listens on one address of the node, and the node's address changes.
///   2. The program is restarted, so that it listens on the new one.
///   3. If that fails, the next attempt waits for `move_retry_pause`.
void ServiceRegistry::follow_address(const Endpoint& address) {
  const std::string host = address.address_text();
  for (const auto& [folder, slot] : slots_) {
    if (slot->running == nullptr || !slot->listing() || !slot->is_idle()) continue;
    const Result<Endpoint> own = Endpoint::parse(slot->running->instance().program().host, address.port);
    if (!own || own->is_unspecified() || own->address_text() == host) continue;
    if (executor_.clock().now() < slot->next_move) continue;
    slot->next_move = executor_.clock().now() + move_retry_pause;
    log_.warn("Registry", "{}: restarting it, because the node's address is now {}", slot->service, host);
    renew(*slot, {slot->running->instance().factory(), slot->running->settings()}, Origin::restart);
  }
}

void ServiceRegistry::renew(Slot& at, const Slot::Version& version, Origin origin) {
  if (!version.make) return request_reload(at.folder);
  make_candidate(at, {version.make(), version.settings, origin});
}

}  // namespace p2p
