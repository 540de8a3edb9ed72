#include "framework/call_finisher.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace p2p {
namespace {

constexpr std::chrono::seconds short_call_time{1};  // each round holds all new calls for up to this long
constexpr std::chrono::milliseconds short_call_check{5}, long_call_check{100};
/// Rounds before methods are held. Each can delay the update by the timeout of a method.
constexpr int open_rounds = 5;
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

void CallFinisher::halt_after_calls(ServiceSlot& at) {
  if (at.running->running_calls() == 0 || at.running->instance().isolation() == "builtin")
    return outcomes_.halt(at);
  at.activity = ServiceSlot::Activity::finishing;
  at.step = "finish running calls";
  at.held_generation = at.running->generation();
  at.finishing = std::make_shared<ServiceSlot::Finishing>();
  for (const MethodEntry* method : at.held_generation->methods())
    if (method->stream) at.finishing->held_methods.insert(method->name);
  wait_for_short_calls(at);
}

void CallFinisher::wait_for_short_calls(ServiceSlot& at) {
  at.is_paused = true;
  at.finishing->paused_at = executor_.clock().now();
  publisher_.publish(at, ServiceStatus::running);
  check_calls_later(at);
}

/// The slot owns `finishing`, so the slot exists as long as the weak pointer has not expired.
void CallFinisher::check_calls_later(ServiceSlot& at) {
  executor_.post_at(executor_.clock().now() + (at.is_paused ? short_call_check : long_call_check),
                    [this, &at, wait = std::weak_ptr(at.finishing)] {
                      if (!wait.expired()) collect_calls(at, 0, {});
                    });
}

/// Asks one loop after the other. `calls` are those of the side loops before `side`.
void CallFinisher::collect_calls(ServiceSlot& at, std::size_t side, std::vector<LiveCall> calls) {
  if (at.running == nullptr) return wait_for_crashed_version(at);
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

void CallFinisher::check_calls(ServiceSlot& at, const std::vector<LiveCall>& calls) {
  const ServiceSlot::Finishing& wait = *at.finishing;
  if (!at.is_paused) {
    const auto is_long = [&](const LiveCall& call) { return wait.long_calls.contains(call.id); };
    if (std::ranges::none_of(calls, is_long)) return wait_for_short_calls(at);
  } else if (calls.empty()) {
    return outcomes_.halt(at);
  } else if (executor_.clock().now() - wait.paused_at > short_call_time) {
    return wait_for_long_calls(at, calls);
  }
  check_calls_later(at);
}

void CallFinisher::wait_for_long_calls(ServiceSlot& at, const std::vector<LiveCall>& calls) {
  ServiceSlot::Finishing& wait = *at.finishing;
  const bool is_steady = ++wait.rounds > open_rounds;
  if (is_steady) {
    const std::size_t held_before = wait.held_methods.size();
    for (const LiveCall& call : calls) wait.held_methods.insert(call.method);
    if (wait.held_methods.size() == held_before) return outcomes_.halt(at);
  }
  wait.long_calls.clear();
  for (const LiveCall& call : calls) wait.long_calls.insert(call.id);
  at.step = long_calls_text(calls, executor_.clock());
  if (is_steady) at.step += "; new calls of those methods wait for the new version";
  log_.info("Registry", "{}: {}; it answers other calls meanwhile, but begins no streams", at.service,
            at.step);
  at.is_paused = false;
  publisher_.publish(at, ServiceStatus::running);
  publisher_.notify_changed(at);
  check_calls_later(at);
}

/// A successor must not start too early after a crash:
///   1. The old version's process ends during the wait.
///   2. Its children may hold a port or a lock until the version has retired.
///   3. Only then is the crash reported, so that the successor starts.
void CallFinisher::wait_for_crashed_version(ServiceSlot& at) {
  if (std::ranges::count(versions_.retiring(), at.held_generation->number(), &LiveService::number) > 0)
    return check_calls_later(at);
  end_finishing(at);
  outcomes_.crashed(at);
}

void CallFinisher::end_finishing(ServiceSlot& at) {
  at.finishing.reset();
  at.is_paused = false;
  at.activity = ServiceSlot::Activity::idle;
  at.step.clear();
}

void CallFinisher::cancel_finishing(ServiceSlot& at) {
  if (at.activity != ServiceSlot::Activity::finishing) return;
  end_finishing(at);
  at.held_generation.reset();
  if (at.candidate != nullptr) versions_.retire(std::move(at.candidate), false, {});
  publisher_.publish(at, at.status);
}

}  // namespace p2p
