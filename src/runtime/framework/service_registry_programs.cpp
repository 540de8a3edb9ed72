// The part of ServiceRegistry for a program that needs long to start, or exits soon after an update.
#include <algorithm>

#include <fmt/format.h>

#include "base/time/units.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

/// The message about a program ends with its last lines of output, so the remark goes before those.
void add_to_cause(FailureReason& failure, const std::string& remark) {
  failure.message.insert(std::min(failure.message.find('\n'), failure.message.size()), remark);
}

/// Counts the starts since the program last ran.
std::ptrdiff_t start_attempt(const ServiceSlot& at) {
  const auto failures =
      std::ranges::count_if(at.failures, [&](Instant when) { return when > at.running_since; });
  const bool includes_crash =
      failures > 0 && at.is_recovering() && at.last_crash != nullptr && at.last_crash->at > at.running_since;
  return includes_crash ? failures : failures + 1;
}

std::string start_step(const ServiceSlot& at) {
  const StartLimit& limit = at.program_start->limit;
  if (at.running == nullptr)
    return fmt::format("initialize, attempt {}, for up to {}", start_attempt(at), duration_text(limit.time));
  return limit.is_extended ? "initialize, for up to " + duration_text(limit.time) : "initialize";
}

/// Whether nothing serves, and the candidate has failed before with the same files and variables.
bool repeats_failed_start(const ServiceSlot& at) {
  return at.running == nullptr && at.is_initializing() && at.last_crash != nullptr &&
         at.last_crash->content == at.candidate->instance().content_hash() &&
         at.last_crash->config == at.candidate->settings().config;
}

}  // namespace

// ---------------------------------------------------------------- the time for a start

void ServiceRegistry::limit_start(Slot& at) {
  at.program_start.reset();
  LiveService& next = *at.candidate;
  if (next.program() == nullptr) return;
  const std::string& content = next.instance().content_hash();
  const std::string version = program_version(content, next.settings().config);
  const StartLimit limit = start_limits_.limit_of(at.folder, version, next.settings());
  next.set_start_limit(limit);
  at.start_timeout = limit.time;
  at.program_start = {content, version, limit, executor_.clock().now()};
  at.step = start_step(at);
  if (limit.is_extended) {
    log_.info("Registry",
              "{}: this start may take {}, because this version has run before and was slow to start",
              at.service, duration_text(limit.time));
  }
  if (at.has_long_start()) publisher_.notify_changed(at);
}

/// Records how the candidate's start has ended. If it has run out of time, `failure` says what follows.
void ServiceRegistry::end_start(Slot& at, std::optional<FailureReason>& failure) {
  const std::optional<Slot::Start> start = std::exchange(at.program_start, std::nullopt);
  if (!start) return;
  if (!failure) {
    auto took = std::chrono::duration_cast<std::chrono::milliseconds>(executor_.clock().now() - start->began);
    // An adopted program was running already, so its limit stays as it is.
    if (!at.candidate->instance().has_loaded_code() && start->limit.is_extended) took = start->limit.time / 2;
    if (!start->limit.has_run) at.last_crash.reset();
    // The earlier attempts only lacked time, so this is no crash loop.
    if (start->limit.is_extended && at.reason && at.reason->step != "run") at.failures.clear();
    return start_limits_.note_start(at.folder, start->version, took);
  }
  const bool is_late = at.candidate->interruption() == Stop::timeout;
  if (!start->limit.has_run) {
    if (is_late)
      add_to_cause(*failure, "; if a new version needs longer, raise health.warm_up in service.toml");
    const bool is_tried_again = at.running == nullptr && at.halted == nullptr && at.last_good == nullptr;
    if (!is_tried_again || at.candidate->interruption() == Stop::cancelled) return;
    // A rollout or a trial must see this failure even if it looks during the next attempt.
    at.last_crash = std::make_unique<Slot::Crash>(executor_.clock().now(), failure->message, start->content,
                                                  at.candidate->settings().config);
    if (is_late) at.program_start = start;
    return;
  }
  if (!is_late) return;
  const auto next = start_limits_.note_timeout(at.folder, start->version, start->limit.time);
  if (next == start->limit.time)
    return add_to_cause(*failure,
                        "; the limit grows no further, so raise health.warm_up or timeouts.start in "
                        "service.toml if it needs longer");
  add_to_cause(*failure, "; its next start gets " + duration_text(next));
  if (at.running == nullptr) at.program_start = start;
}

/// Returns whether the start that is in progress makes the offer needless. A fix must not wait for the start that it fixes:
///   1. A program hangs while it starts. Its limit has grown to an hour, or it is a new version that has failed before.
///   2. Other files or variables are offered. The start is cancelled, and the program gets its time to stop.
///   3. An offer of the same files and variables is discarded instead, since its start would repeat the same work.
bool ServiceRegistry::recovery_takes(Slot& at, const ServiceOffer& offer) {
  if (!at.program_start || !(at.has_long_start() || repeats_failed_start(at))) return false;
  ServiceSettings settings = offer.settings;
  if (settings_changes_.add_vars) (void)settings_changes_.add_vars(at.folder, at.service, settings);
  if (program_version(offer.instance->content_hash(), settings.config) != at.program_start->version)
    at.program_start.reset();
  if (!at.is_initializing()) return false;
  if (!at.program_start || at.candidate->settings().config != settings.config) {
    log_.info("Registry", "{}: cancelling its start, because its files or variables have changed",
              at.service);
    at.candidate->cancel_initialize();
    return false;
  }
  offer.instance->unload();
  at.update_reason.reset();
  at.folder_differs = false;
  at.step = start_step(at);
  publisher_.notify_changed(at);
  return true;
}

/// The operator ends the start that is in progress. The next one has the same limit.
bool ServiceRegistry::restart_recovery(Slot& at) {
  const ServiceInstance::Factory make = at.candidate->instance().factory();
  if (!make) return false;
  const Origin origin = at.activity == Activity::rolling_back ? Origin::renewal : at.origin;
  if (at.queued == nullptr) at.queue({make(), at.candidate->settings(), origin});
  ++at.restarts;
  at.candidate->cancel_initialize();
  return true;
}

// ---------------------------------------------------------------- the return to the version before

/// Call it just before the candidate replaces the running version.
void ServiceRegistry::note_predecessor(Slot& at) {
  at.predecessor.reset();
  if (at.running == nullptr || at.running->program() == nullptr) return;
  const bool is_restart = at.running->instance().content_hash() == at.candidate->instance().content_hash() &&
                          at.running->settings().config == at.candidate->settings().config;
  if (!is_restart) at.predecessor = {at.running->number(), at.loaded_at, at.origin, at.on_refusal};
}

/// An update that exits while the old version lingers has failed, like one that never passed its check:
///   1. The new version passes its check and is listed. The old one lingers.
///   2. The new version exits, and is not started again.
///   3. The old process is listed again, and keeps running.
///   4. A rollback restores the folder. It then offers the version that is running, so nothing is restarted.
bool ServiceRegistry::return_to_predecessor(Slot& at, const FailureReason& crash) {
  std::optional<Slot::Predecessor> before = std::exchange(at.predecessor, std::nullopt);
  if (!before || at.order != Order::run) return false;
  at.running = versions_.take_back(before->number);
  if (at.running == nullptr) return false;
  --at.ending_versions;
  at.loaded_at = before->loaded_at;
  at.restart_policy = at.running->settings().restart;
  at.origin = before->replaced_by;
  at.on_refusal = std::move(before->on_refusal);
  if (at.origin == Origin::folder) at.folder_differs = true;
  remember_program(at);
  at.running->instance().record_as_serving();
  if (reads_endpoints(at.running.get()))
    at.running->instance().signal_endpoints_changed(listings_.last_endpoints_change());
  publisher_.publish(at, ServiceStatus::running);
  failures_.reject(at, crash);
  log_.info("Registry", "{}: pid {} was still running, and is listed again", at.service,
            at.running->instance().program().pid);
  return true;
}

}  // namespace p2p
