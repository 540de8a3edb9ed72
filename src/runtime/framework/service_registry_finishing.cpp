// A version that has to stop before its successor starts must finish its calls first, and one of them may take hours.
//
//   1. All new calls wait for a moment. Usually the running ones end meanwhile, and the version is halted.
//   2. Those that remain are long calls. The version serves again until they have ended, but begins no streams.
//   3. Back to 1. If long calls remain after `open_rounds`, there is a steady supply, so their methods are held from now on.
//
// The wait is bounded, since every call has a deadline, and every further round holds another method.
#include <algorithm>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds short_call_time{1};  // all new calls wait as long in each round
constexpr std::chrono::milliseconds short_call_check{5}, long_call_check{100};
constexpr int open_rounds = 5;  // each can delay the update by the timeout of a method
constexpr std::size_t max_named_methods = 3;

std::string long_calls_text(const std::vector<LiveCall>& calls, const Clock& clock) {
  std::set<std::string> methods;
  for (const LiveCall& call : calls) methods.insert(call.method);
  const auto left = std::ranges::max(calls, {}, &LiveCall::deadline).deadline - clock.now();
  return fmt::format("waiting for {} {} of {}{} in the old version, until {} at the latest", calls.size(),
                     calls.size() == 1 ? "call" : "calls",
                     fmt::join(methods | std::views::take(max_named_methods), ", "),
                     methods.size() > max_named_methods ? " and others" : "",
                     rfc3339(clock.wall() + std::chrono::duration_cast<WallTime::duration>(left)));
}

}  // namespace

/// Without a candidate, this is a restart.
void ServiceRegistry::halt_after_calls(Slot& at) {
  if (at.running->running_calls() == 0 || at.running->instance().isolation() == "builtin")
    return halt_running(at);
  at.activity = Activity::finishing;
  at.step = "finish running calls";
  at.held_generation = at.running->generation();
  at.finishing = std::make_shared<Slot::Finishing>();
  for (const MethodEntry* method : at.held_generation->methods())
    if (method->stream) at.finishing->held_methods.insert(method->name);
  wait_for_short_calls(at);
}

void ServiceRegistry::wait_for_short_calls(Slot& at) {
  at.is_paused = true;
  at.finishing->paused_at = executor_.clock().now();
  publish(at, ServiceStatus::running);
  check_calls_later(at);
}

/// The slot owns `finishing`, so it exists for as long as that has not expired.
void ServiceRegistry::check_calls_later(Slot& at) {
  executor_.post_at(executor_.clock().now() + (at.is_paused ? short_call_check : long_call_check),
                    [this, &at, wait = std::weak_ptr(at.finishing)] {
                      if (!wait.expired()) collect_calls(at, 0, {});
                    });
}

/// Asks one loop after the other. `calls` are those of the side loops before `side`.
void ServiceRegistry::collect_calls(Slot& at, std::size_t side, std::vector<LiveCall> calls) {
  if (at.running == nullptr) return replace_crashed(at);
  const std::uint64_t version = at.running->number();
  if (side == dependencies_.side_runners.size()) {
    dependencies_.runner.add_live_calls_of(version, calls);
    return check_calls(at, calls);
  }
  const auto next = [this, &at, side, wait = std::weak_ptr(at.finishing)](std::vector<LiveCall> found) {
    if (!wait.expired()) collect_calls(at, side + 1, std::move(found));
  };
  CallRunner* const runner = dependencies_.side_runners[side];
  runner->executor().post([&home = executor_, runner, version, next, calls = std::move(calls)]() mutable {
    runner->add_live_calls_of(version, calls);
    home.post(std::bind_front(next, std::move(calls)));
  });
}

void ServiceRegistry::check_calls(Slot& at, const std::vector<LiveCall>& calls) {
  const Slot::Finishing& wait = *at.finishing;
  if (!at.is_paused) {
    const auto is_long = [&](const LiveCall& call) { return wait.long_calls.contains(call.id); };
    if (std::ranges::none_of(calls, is_long)) return wait_for_short_calls(at);
  } else if (calls.empty()) {
    return halt_running(at);
  } else if (executor_.clock().now() - wait.paused_at > short_call_time) {
    return wait_for_long_calls(at, calls);
  }
  check_calls_later(at);
}

void ServiceRegistry::wait_for_long_calls(Slot& at, const std::vector<LiveCall>& calls) {
  Slot::Finishing& wait = *at.finishing;
  const bool is_steady = ++wait.rounds > open_rounds;
  if (is_steady) {
    const std::size_t held_before = wait.held_methods.size();
    for (const LiveCall& call : calls) wait.held_methods.insert(call.method);
    if (wait.held_methods.size() == held_before) return halt_running(at);
  }
  wait.long_calls.clear();
  for (const LiveCall& call : calls) wait.long_calls.insert(call.id);
  at.step = long_calls_text(calls, executor_.clock());
  if (is_steady) at.step += "; new calls of those methods wait for the new version";
  log_.info("Registry", "{}: {}; it answers other calls meanwhile, but begins no streams", at.service,
            at.step);
  at.is_paused = false;
  publish(at, ServiceStatus::running);
  notify_changed(at);
  check_calls_later(at);
}

/// The old version's process has ended during the wait. Its children may hold a port or a lock until it is retired.
void ServiceRegistry::replace_crashed(Slot& at) {
  if (std::ranges::count(retiring_, at.held_generation->number(), &LiveService::number) > 0)
    return check_calls_later(at);
  end_finishing(at);
  if (at.candidate != nullptr) return start(at, Activity::starting);
  schedule_restart(at, at.reason.value_or(FailureReason()));
}

void ServiceRegistry::end_finishing(Slot& at) {
  at.finishing.reset();
  at.is_paused = false;
  at.activity = Activity::idle;
  at.step.clear();
}

/// Gives up the update or restart that waits, if there is one. The running version takes all calls again.
void ServiceRegistry::cancel_finishing(Slot& at) {
  if (at.activity != Activity::finishing) return;
  end_finishing(at);
  at.held_generation.reset();
  if (at.candidate != nullptr) retire(std::move(at.candidate), false, {});
  publish(at, at.status);
}

}  // namespace p2p
