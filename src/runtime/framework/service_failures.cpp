#include "framework/service_failures.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/files/transient_error.hpp"
#include "base/time/backoff.hpp"

namespace p2p {
namespace {

constexpr Backoff transient_retries{std::chrono::seconds(1), std::chrono::seconds(60)};
constexpr Backoff restart_pauses{std::chrono::seconds(1), std::chrono::seconds(30)};
constexpr std::chrono::seconds slow_retry_pause{30};
/// A new version that has run out of time may also take all of `timeouts.stop` to end. Its rollback gets here first.
constexpr std::chrono::seconds pause_for_rollback{15};
/// A program that has run this long is not in a crash loop.
constexpr std::chrono::seconds steady_run_time{10};

/// Appends `remark`. A program's failure text ends with its last lines of output, so the remark goes before those.
std::string with_remark(const ServiceSlot& slot, std::string text, std::string_view remark) {
  return text.insert(slot.is_program ? std::min(text.find('\n'), text.size()) : text.size(), remark);
}

std::string slow_retry_text(const ServiceSlot& slot, std::string failure) {
  return with_remark(slot, std::move(failure),
                     fmt::format("; retrying every {} s", slow_retry_pause.count()));
}

}  // namespace

void ServiceFailures::reject(ServiceSlot& at, FailureReason reason) {
  reason.service = at.folder;
  const bool is_halted = at.running == nullptr && at.halted != nullptr;
  if (at.origin == ServiceOffer::Origin::renewal && at.on_refusal && (at.running != nullptr || is_halted)) {
    at.step.clear();
    publisher_.notify_changed(at);
    return std::exchange(at.on_refusal, {})(reason);
  }
  // A halted version is about to be started again, and each retry would stop it once more.
  const bool is_transient = !is_halted && names_transient_error(reason.message);
  if (is_transient) reason.message += "; retrying until the error clears";
  const bool is_retried_slowly = at.has_given_up && !is_transient && !at.is_occupied();
  if (is_retried_slowly) reason.message = slow_retry_text(at, std::move(reason.message));
  const std::optional<FailureReason>& last = at.running != nullptr ? at.update_reason : at.reason;
  const bool is_repeated = (is_transient || is_retried_slowly) && last && last->message == reason.message;
  if (!is_repeated) log_rejection(at, reason);

  at.transient_failures = is_transient ? at.transient_failures + 1 : 0;
  if (is_transient) schedule_retry(at, transient_retries.pause(at.transient_failures - 1));
  if (is_retried_slowly) schedule_retry(at, slow_retry_pause);
  publisher_.notify_changed(at);

  if (at.running == nullptr && !is_halted) return mark_failed(at, std::move(reason), is_transient);
  if (at.candidate == nullptr && !is_halted) at.step.clear();
  at.update_reason = std::move(reason);
}

void ServiceFailures::log_rejection(const ServiceSlot& at, const FailureReason& reason) {
  std::string_view outcome = "";
  if (at.running != nullptr)
    outcome = "; the new version was rejected, and the old version keeps running";
  else if (at.activity == ServiceSlot::Activity::rolling_back)
    outcome = "; restarting the previous version";
  log_.error("Hosting", "{}: {}", at.service, with_remark(at, reason.text(), outcome));
  publisher_.notify_loaded(at.service, {}, false);
}

/// No previous version serves. If the slot has a last good version, a retry will start that.
void ServiceFailures::mark_failed(ServiceSlot& at, FailureReason reason, bool is_transient) {
  const bool is_update = at.origin == ServiceOffer::Origin::folder;
  at.step.clear();
  if (at.last_good && is_update) at.update_reason = reason;
  if (at.last_good && at.retry == 0) schedule_retry(at, is_update ? restart_pauses.first : slow_retry_pause);
  at.reason = std::move(reason);
  if (at.candidate == nullptr)
    publisher_.publish(at, is_transient ? ServiceStatus::error : ServiceStatus::failed);
}

void ServiceFailures::schedule_restart(ServiceSlot& at, FailureReason reason) {
  reason.service = at.folder;
  if (at.running != nullptr) return reject(at, std::move(reason));
  at.held_generation.reset();
  const auto max_failures = static_cast<std::size_t>(at.restart_policy.max_failures);
  count_failure(at);
  const bool is_immediate = reason.step == "run" && max_failures > 1 && restarts_at_once(at);
  if (!is_immediate && (at.has_given_up || at.failures.size() >= max_failures) &&
      !names_transient_error(reason.message)) {
    at.has_given_up = true;
    return reject(at, std::move(reason));
  }
  std::chrono::seconds pause{0};
  if (!is_immediate) pause = restart_pauses.pause(at.failures.size() - 1);
  if (at.program_start && !at.program_start->limit.has_run && pause < pause_for_rollback)
    pause = pause_for_rollback;
  const std::string remark =
      pause.count() == 0 ? "; retrying now" : fmt::format("; retrying in {} s", pause.count());
  log_.error("Hosting", "{}: {}", at.service, with_remark(at, reason.text(), remark));
  at.reason = std::move(reason);
  schedule_retry(at, pause);
  publisher_.publish(at, ServiceStatus::error);
  publisher_.notify_changed(at);
}

/// Adds a failure, and forgets those outside the window. The window includes the time that the starts may take:
///   1. A service hangs in initialize(), so each attempt lasts its whole start timeout.
///   2. With `restart.window` alone, the first failure could expire before the last one is counted.
///   3. The service would then never reach `max_failures`.
void ServiceFailures::count_failure(ServiceSlot& at) {
  const Instant now = executor_.clock().now();
  const auto window = at.restart_policy.window + at.restart_policy.max_failures * at.start_timeout;
  std::erase_if(at.failures, [&](Instant when) { return now - when > window; });
  if (!at.restart_policy.counts_failures) at.failures.clear();
  at.failures.push_back(now);
}

/// Whether this is a crashed program that is not in a crash loop:
///   1. A program crashes for the first time, or after a steady run. It restarts at once.
///   2. It crashes again soon afterwards. The usual backoff applies.
bool ServiceFailures::restarts_at_once(const ServiceSlot& at) const {
  const bool is_first = at.restart_policy.counts_failures && at.failures.size() == 1;
  return at.is_program && (is_first || executor_.clock().now() - at.running_since >= steady_run_time);
}

void ServiceFailures::give_up(ServiceSlot& at, std::string message) {
  at.failures.clear();
  at.has_given_up = true;
  if (at.status != ServiceStatus::failed || !at.reason) return;
  at.reason->message = slow_retry_text(at, std::move(message));
  schedule_retry(at, slow_retry_pause);
  publisher_.publish(at, ServiceStatus::failed);
  publisher_.notify_changed(at);
}

void ServiceFailures::forget_rejection(const std::string& folder) {
  ServiceSlot* const found = slots_.of_folder(folder);
  if (found != nullptr && std::exchange(found->update_reason, std::nullopt))
    publisher_.notify_changed(*found);
}

/// Replaces the slot's earlier retry, if it has one.
void ServiceFailures::schedule_retry(ServiceSlot& at, std::chrono::milliseconds pause) {
  cancel_retry(at);
  at.retry_at = executor_.clock().wall() + pause;
  if (is_stopping_) return;
  at.retry = executor_.post_at(executor_.clock().now() + pause, [this, folder = at.folder] {
    ServiceSlot* const due = slots_.of_folder(folder);
    if (due == nullptr) return;
    due->retry = 0;
    retry_(*due);
  });
}

void ServiceFailures::cancel_retry(ServiceSlot& at) {
  if (at.retry != 0) executor_.cancel(std::exchange(at.retry, 0));
}

}  // namespace p2p
