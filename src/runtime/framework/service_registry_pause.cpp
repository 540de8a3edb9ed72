// The pause of a service during a reload. What a service keeps in files must not be lost: the new version reads
// them in initialize(), so the old one must not write any more by then.
//
//   pause_running       new calls wait, running ones finish
//   start_after_timers  timers are held, running ones finish. Not earlier: a call may be waiting for a timer
//   start               the new version starts; if it fails, resume_calls: the old one goes on
//   end_before_serving  the new version has started: the old one ends, with its timers and cleanup()
//   finish_switch       the calls that waited run in the new version
//
// Each wait is bounded. A call, stream or timer that takes longer runs on in the old version, beside the new one.
#include <algorithm>

#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds running_call_wait{5};   // new calls wait as long
constexpr std::chrono::seconds stream_wait{1};         // while only streams run, which may never end
constexpr std::chrono::seconds running_timer_wait{5};  // new calls wait as long, too
constexpr std::chrono::seconds old_version_wait{5};    // for its cleanup()
constexpr std::chrono::milliseconds running_call_check{5};
constexpr std::string_view timers_step = "finish running timers";

}  // namespace

void ServiceRegistry::pause_running(Slot& at) {
  at.activity = Activity::pausing;
  at.step = "finish running calls";
  at.is_paused = true;
  at.held_generation = at.running->generation();
  publish(at, ServiceStatus::running);
  const auto start = [this, folder = at.folder, number = at.candidate->number(),
                      since = executor_.clock().now()] { start_after_calls(folder, number, since); };
  quiesce_(
      start);  // after a turn of every loop, no call that found the running version can be about to begin
  executor_.post_at(executor_.clock().now() + running_call_wait, start);  // a loop is blocked
}

/// Null when the folder no longer pauses for this candidate.
ServiceRegistry::Slot* ServiceRegistry::pausing_slot(const std::string& folder,
                                                     std::uint64_t candidate) const {
  const auto found = slots_.find(folder);
  if (found == slots_.end()) return nullptr;
  Slot& at = *found->second;
  return at.activity == Activity::pausing && at.candidate->number() == candidate ? &at : nullptr;
}

void ServiceRegistry::start_after_calls(const std::string& folder, std::uint64_t candidate, Instant since) {
  Slot* const pausing = pausing_slot(folder, candidate);
  if (pausing == nullptr || pausing->step == timers_step) return;
  Slot& at = *pausing;
  const std::int64_t calls = at.running == nullptr ? 0 : at.running->running_calls();
  if (calls > 0) {
    const Instant now = executor_.clock().now();
    const bool only_streams = calls <= at.running->running_streams();
    if (now - since < (only_streams ? stream_wait : running_call_wait)) {
      executor_.post_at(now + running_call_check,
                        [this, folder, candidate, since] { start_after_calls(folder, candidate, since); });
      return;
    }
    log_.info("Registry", "{}: starting the new version while {} {} to run in the old version", at.service,
              std::to_string(calls) + (only_streams ? " stream" : " call") + (calls == 1 ? "" : "s"),
              calls == 1 ? "continues" : "continue");
  }
  at.step = timers_step;
  if (at.running != nullptr) at.running->hold_timers(true);
  start_after_timers(folder, candidate, executor_.clock().now());
}

void ServiceRegistry::start_after_timers(const std::string& folder, std::uint64_t candidate, Instant since) {
  Slot* const at = pausing_slot(folder, candidate);
  if (at == nullptr) return;
  if (at->running != nullptr && at->running->is_finishing_timers()) {
    if (const Instant now = executor_.clock().now(); now - since < running_timer_wait) {
      executor_.post_at(now + running_call_check,
                        [this, folder, candidate, since] { start_after_timers(folder, candidate, since); });
      return;
    }
    log_.warn(
        "Registry",
        "{}: the old version's timers have not finished within {} s, so the new version starts now and may "
        "miss what they write; shorten their runs, or set `reload = \"stop-first\"` in service.toml",
        at->service, running_timer_wait.count());
  }
  start(*at, Activity::starting);
}

/// The new version has failed: the running one takes calls and runs its timers again.
void ServiceRegistry::resume_calls(Slot& at) {
  if (!std::exchange(at.is_paused, false)) return;
  at.held_generation.reset();
  if (at.running == nullptr) return;
  at.running->hold_timers(false);
  publish(at, ServiceStatus::running);
}

/// Publishes the new version, which `at.running` is already. If calls wait, they go on waiting until the old one
/// has ended: its cleanup() or a last timer could otherwise overwrite what the new one writes.
void ServiceRegistry::end_before_serving(Slot& at, std::unique_ptr<LiveService> before) {
  if (before == nullptr || !at.is_paused || before->running_calls() > 0) {
    at.is_paused = false;
    at.held_generation.reset();
    publish(at, ServiceStatus::running);
    if (before != nullptr && before->program() != nullptr) return retire_program(at, std::move(before));
    if (before != nullptr) retire(std::move(before), true, {});
    return;
  }
  at.activity = Activity::switching;
  publish(at, ServiceStatus::running);
  const auto finish = [this, folder = at.folder, number = at.running->number()] {
    finish_switch(folder, number);
  };
  executor_.post_at(executor_.clock().now() + old_version_wait, finish);
  retire(std::move(before), true, finish);
}

void ServiceRegistry::finish_switch(const std::string& folder, std::uint64_t number) {
  const auto found = slots_.find(folder);
  if (found == slots_.end()) return;
  Slot& at = *found->second;
  if (at.activity != Activity::switching || (at.running != nullptr && at.running->number() != number)) return;
  at.activity = Activity::idle;
  at.is_paused = false;
  at.held_generation.reset();
  if (at.running != nullptr)
    publish(at, ServiceStatus::running);
  else if (at.order == Order::run && !stopping_ && at.reason)  // its process has ended meanwhile
    schedule_restart(at, *std::exchange(at.reason, std::nullopt));
  notify_changed(at);
  start_queued_change(at);
}

}  // namespace p2p
