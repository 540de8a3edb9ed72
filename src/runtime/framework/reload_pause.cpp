#include "framework/reload_pause.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds running_call_wait{5};   // new calls are held for up to this long
constexpr std::chrono::seconds stream_wait{1};         // while only streams run, which may never end
constexpr std::chrono::seconds running_timer_wait{5};  // this holds new calls, too
constexpr std::chrono::milliseconds running_call_check{5};
constexpr std::string_view timers_step = "finish running timers";

}  // namespace

/// Running calls are counted only after a turn of every loop:
///   1. A side loop finds the running version, but has not begun its call yet.
///   2. The main loop publishes the pause, and would count no calls.
///   3. After `quiesce_`, that call has begun and is counted.
/// If a loop is blocked, the timer continues the reload instead.
void ReloadPause::pause_running(ServiceSlot& at) {
  at.activity = ServiceSlot::Activity::pausing;
  at.step = "finish running calls";
  at.is_paused = true;
  at.held_generation = at.running->generation();
  publisher_.publish(at, ServiceStatus::running);
  const auto start = [this, folder = at.folder, number = at.candidate->number(),
                      since = executor_.clock().now()] { start_after_calls(folder, number, since); };
  quiesce_(start);
  executor_.post_at(executor_.clock().now() + running_call_wait, start);
}

void ReloadPause::start_after_calls(const std::string& folder, std::uint64_t candidate, Instant since) {
  ServiceSlot* const pausing = slots_.pausing_for(folder, candidate);
  if (pausing == nullptr || pausing->step == timers_step) return;
  ServiceSlot& at = *pausing;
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

void ReloadPause::start_after_timers(const std::string& folder, std::uint64_t candidate, Instant since) {
  ServiceSlot* const at = slots_.pausing_for(folder, candidate);
  if (at == nullptr) return;
  if (at->running != nullptr && at->running->is_finishing_timers()) {
    if (const Instant now = executor_.clock().now(); now - since < running_timer_wait) {
      executor_.post_at(now + running_call_check,
                        [this, folder, candidate, since] { start_after_timers(folder, candidate, since); });
      return;
    }
    log_.warn("Registry",
              "{}: the old version's timers have not finished within {} s, so the reload continues without "
              "them; shorten their runs",
              at->service, running_timer_wait.count());
  }
  start_candidate_(*at);
}

void ReloadPause::resume_calls(ServiceSlot& at) {
  if (!std::exchange(at.is_paused, false)) return;
  at.held_generation.reset();
  if (at.running == nullptr) return;
  at.running->hold_timers(false);
  publisher_.publish(at, ServiceStatus::running);
}

}  // namespace p2p
