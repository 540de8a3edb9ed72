#include "framework/health_checker.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/secrets/known_secrets.hpp"
#include "base/time/units.hpp"
#include "model/check_warnings.hpp"
#include "model/problems/problem.hpp"
#include "model/service_health.hpp"
#include "model/unexpected_error.hpp"

namespace p2p {
namespace {

// Short, because calls avoid a new copy until it has passed.
constexpr std::chrono::milliseconds first_check_delay{1}, new_copy_interval{1000};
constexpr std::chrono::milliseconds slow_check_pause{250};
constexpr std::chrono::minutes crash_is_recent{1};

/// Null also when the service uses the name for a method that needs arguments or returns a stream.
const MethodEntry* check_method_of(const Generation& generation) {
  const MethodEntry* const method = generation.find(health_check_method);
  const bool is_check =
      method != nullptr && !method->stream && CallRunner::check_params(*method, Value::object());
  return is_check ? method : nullptr;
}

CheckResult check_timed_out(std::chrono::milliseconds timeout) {
  return {Health::unhealthy, "its health check did not return within " + duration_text(timeout)};
}

Result<void> verdict_for_rollout(const CheckResult& result) {
  if (result.reason.empty()) return {};
  return fail(Errc::unavailable, (result.status.empty() ? "" : result.status + ": ") + result.reason);
}

std::string crashed_task_text(LiveService& live) {
  const std::set<std::string> crashed = live.background().crashed_tasks;
  return crashed.empty() ? "" : "its task " + *crashed.begin() + " has crashed";
}

}  // namespace

struct HealthChecker::Copy final : CallReceiver {
  Copy(HealthChecker& checker, const ServiceSlot& slot)
      : owner(checker), service(slot.service), folder(slot.folder), generation(slot.running->number()) {}

  void call_ended(Result<Value> result) override {
    if (!std::exchange(is_checking, false)) return;  // cancelled
    has_timed_out = !result && result.error().code() == Errc::timeout;
    // The service may throw this error too, with a better message.
    const bool is_late = has_timed_out && (!result.error().detail()["sent"].is_null() ||
                                           owner.loop_.clock().now() - started > timeout * 9 / 10);
    const SecretScope secrets(folder);
    if (!result && is_unexpected(result.error()))
      owner.log_.warn("Service." + service, "health_check failed: {}", result.error().message());
    owner.finish(*this, is_late ? check_timed_out(timeout) : CheckResult::of(result));
  }
  /// A check that has timed out may ignore its cancellation, or may have left a job on the thread pool.
  [[nodiscard]] bool is_stuck(const LiveService& live) const {
    return (record != nullptr && record->serial == serial) ||
           (has_timed_out && live.runtime().has_check_job());
  }

  HealthChecker& owner;
  const std::string service, folder;
  const std::uint64_t generation;
  const Instant running_since = owner.loop_.clock().now();
  const WallTime running_since_wall = owner.loop_.clock().wall();
  HealthState state;
  CheckHistory history;
  bool has_passed = false;
  std::string last_failure, remark;
  std::chrono::milliseconds interval{0};
  Executor::TimerId timer = 0;
  std::vector<Done> waiting;
  struct MethodFailures {
    FailureWindow last_minute;
    RecentFailures last_calls;
  };
  std::map<std::string, MethodFailures> methods;
  Instant next_sample{};
  std::set<std::string> overdue_timers;

  // Of the last check.
  bool is_checking = false, has_timed_out = false, is_clean = false;
  Instant started{};
  std::chrono::milliseconds timeout{0};
  CallRecord* record = nullptr;
  std::uint64_t serial = 0;
};

HealthChecker::HealthChecker(ServiceRegistry& services, Random& random, Log& log, Hooks hooks)
    : services_(services),
      runner_(services.home_runner()),
      loop_(runner_.executor()),
      random_(random),
      log_(log),
      hooks_(std::move(hooks)) {}

HealthChecker::~HealthChecker() = default;

/// Null when the copy's generation no longer runs.
const ServiceSlot* HealthChecker::slot_of(const Copy& copy) const {
  const ServiceSlot* const slot = services_.find_folder(copy.folder);
  const bool runs = slot != nullptr && slot->status == ServiceStatus::running && slot->running != nullptr &&
                    slot->running->number() == copy.generation;
  return runs ? slot : nullptr;
}

const HealthChecker::Copy* HealthChecker::find(std::string_view service) const {
  const auto found = copies_.find(service);
  return found == copies_.end() || slot_of(*found->second) == nullptr ? nullptr : found->second.get();
}

const ServiceSlot* HealthChecker::running_slot(std::string_view service) const {
  if (const Copy* const copy = find(service)) return slot_of(*copy);
  const ServiceSlot* const slot = services_.find(service);  // it may have started since the last `update`
  return slot != nullptr && slot->status == ServiceStatus::running && slot->running != nullptr ? slot
                                                                                               : nullptr;
}

/// 0: it is not checked periodically.
std::chrono::milliseconds HealthChecker::interval_of(const LiveService& live) const {
  if (live.generation()->find(health_check_method) == nullptr) return {};
  return live.settings().health.interval.value_or(default_interval_);
}

void HealthChecker::update() {
  if (is_stopped_) return;
  for (const auto& [service, copy] : copies_)
    if (slot_of(*copy) == nullptr) cancel(*copy);
  std::erase_if(copies_, [&](const auto& entry) { return slot_of(*entry.second) == nullptr; });
  std::erase_if(announced_, [&](const std::string& service) { return services_.find(service) == nullptr; });
  for (const ServiceSlot* slot : services_.running()) {
    std::unique_ptr<Copy>& copy = copies_[slot->service];
    if (copy == nullptr) copy = std::make_unique<Copy>(*this, *slot);
    update(*copy, *slot);
  }
}

void HealthChecker::update(Copy& copy, const ServiceSlot& slot) {
  if (slot.is_paused) return cancel(copy);  // or the reload would wait for the check
  Generation& generation = *slot.running->generation();
  sample_methods(copy, generation);
  watch_timers(copy, *slot.running);
  watch_inherited(copy, *slot.running);
  const std::chrono::milliseconds interval = interval_of(*slot.running);
  if (copy.interval != interval && !copy.has_passed) hooks_.changed();
  if (std::exchange(copy.interval, interval) != interval || (copy.timer == 0 && !copy.is_checking))
    schedule(copy, std::min(interval, first_check_delay));
  if (interval.count() == 0 && std::exchange(copy.state, {}).health() == Health::unhealthy) hooks_.changed();
  if (copy.state.health() == Health::unhealthy || (interval.count() > 0 && !copy.has_passed))
    generation.note_failure(loop_.clock().now());
}

/// A result that `failed_if` calls a failure is counted like an exception, so such methods cannot be judged.
void HealthChecker::sample_methods(Copy& copy, const Generation& generation) {
  const Instant now = loop_.clock().now();
  if (now < copy.next_sample) return;
  copy.next_sample = now + FailureWindow::sample_interval;
  std::erase_if(copy.methods, [&](const auto& method) { return generation.find(method.first) == nullptr; });
  for (const MethodEntry* method : generation.methods()) {
    if (method->can_report_failure) continue;
    const CallStats::Method totals = runner_.stats().table().sum(method->stats);
    std::uint64_t failures = 0;
    for (std::size_t outcome = 1; outcome < totals.by_outcome.size(); ++outcome)
      if (counts_against_copy(static_cast<Errc>(outcome - 1))) failures += totals.by_outcome[outcome];
    Copy::MethodFailures& known = copy.methods[method->name];
    known.last_minute.add(totals.ended, failures, now);
    known.last_calls.add(totals.ended, failures, now);
  }
}

void HealthChecker::watch_timers(Copy& copy, const LiveService& live) {
  const std::set<std::string> before = std::exchange(copy.overdue_timers, live.background().overdue_timers());
  for (const std::string& timer : copy.overdue_timers)
    if (!before.contains(timer))
      log_.warn("Service." + copy.service, "{}",
                make_problem(ProblemCode::timer_overdue, {copy.service, timer}).reason);
}

void HealthChecker::watch_inherited(const Copy& copy, LiveService& live) {
  if (inherited_ == nullptr || inherited_->empty()) return;
  using Fault = InheritedFaults::Fault;
  const Instant now = loop_.clock().now();
  const std::string& version = live.instance().content_hash();
  const auto is_broken = [now](const auto& method) { return method.second.last_calls.is_broken(now); };
  inherited_->observe(Fault::check, copy.folder, version, !copy.is_clean, now);
  inherited_->observe(Fault::task, copy.folder, version, !live.background().crashed_tasks.empty(), now);
  inherited_->observe(Fault::method, copy.folder, version, std::ranges::any_of(copy.methods, is_broken), now);
}

/// A copy with a warning stays ready, and is neither restarted nor replaced. It still fails a rollout.
CheckResult HealthChecker::with_inherited(Copy& copy, CheckResult result) const {
  copy.is_clean = result.health == Health::healthy || result.health == Health::warning;
  if (!result.was_tolerated || inherited_ == nullptr ||
      !inherited_->covers(InheritedFaults::Fault::check, copy.folder))
    return result;
  result.health = Health::warning;
  result.reason += "; this failure is only a warning, because it dates from before the upgrade";
  return result;
}

/// Up to a fifth earlier, so that the copies of a service do not all ask their database at the same moment.
void HealthChecker::schedule(Copy& copy, std::chrono::milliseconds delay) {
  loop_.cancel(std::exchange(copy.timer, 0));
  if (delay.count() == 0) return;
  const auto jitter = delay * static_cast<std::int64_t>(random_.next() % 200) / 1000;
  copy.timer = loop_.post_at(loop_.clock().now() + delay - jitter, [this, &copy] {
    copy.timer = 0;
    start(copy);
  });
}

void HealthChecker::check(const std::string& service, Done done) {
  update();
  if (is_stopped_ || find(service) == nullptr) return done(fail(Errc::unavailable, "it is not running"));
  Copy& copy = *copies_.at(service);
  copy.waiting.push_back(std::move(done));
  start(copy);
}

void HealthChecker::start(Copy& copy) {
  if (copy.is_checking) return;
  const ServiceSlot* const slot = slot_of(copy);
  if (slot == nullptr || slot->is_paused) return cancel(copy);
  const LiveService& live = *slot->running;
  if (copy.is_stuck(live)) return finish(copy, check_timed_out(copy.timeout));
  const MethodEntry* const method = check_method_of(*live.generation());
  if (method == nullptr) return finish(copy, {});
  copy.is_checking = true;
  copy.started = loop_.clock().now();
  copy.timeout = live.settings().health.timeout;
  CallRequest request;
  request.caller = live.runtime().identity();
  request.options.timeout_ns = std::chrono::nanoseconds(copy.timeout).count();
  copy.record = runner_.start_check(*method, std::move(request), copy);
  if (copy.record != nullptr) copy.serial = copy.record->serial;
}

void HealthChecker::finish(Copy& copy, const CheckResult& given) {
  if (slot_of(copy) == nullptr) return cancel(copy);
  const CheckResult result = with_inherited(copy, given);
  note_result(copy, result);
  if (copy.interval.count() > 0 && !is_warming_up(copy.service) &&
      copy.state.add(result, loop_.clock().wall()))
    report_change(copy);
  const bool is_unconfirmed = copy.state.health() == Health::unchecked && !result.reason.empty();
  std::chrono::milliseconds delay =
      is_unconfirmed ? std::min(copy.interval, new_copy_interval) : copy.interval;
  // Proxies send requests to a hanging program until its second check has timed out too.
  if (slot_of(copy)->running->program() != nullptr && loop_.clock().now() - copy.started >= delay)
    delay = std::min(delay, slow_check_pause);
  schedule(copy, delay);
  if (copy.waiting.empty()) return;
  Result<void> verdict = verdict_for_rollout(given);
  if (const std::string crashed = crashed_task_text(*slot_of(copy)->running); verdict && !crashed.empty())
    verdict = fail(Errc::unavailable, crashed + "; see its log");
  for (Done& done : std::exchange(copy.waiting, {})) done(verdict);
}

void HealthChecker::note_result(Copy& copy, const CheckResult& result) {
  if (result.health != Health::unchecked) copy.history.add(result.health == Health::unhealthy);
  const bool has_failed = result.health != Health::warning && !result.reason.empty();
  if (has_failed) copy.last_failure = result.reason;
  if (has_failed || std::exchange(copy.has_passed, true)) return;
  if (copy.state.health() != Health::unhealthy) slot_of(copy)->running->generation()->forget_failures();
  hooks_.changed();
}

void HealthChecker::report_change(const Copy& copy) {
  const std::string logger = "Service." + copy.service;
  if (copy.state.health() == Health::warning) log_.warn(logger, "health warning: {}", copy.state.reason());
  if (copy.state.health() == Health::unhealthy) {
    log_.warn(logger, "unhealthy: {}", copy.state.reason());
    slot_of(copy)->running->generation()->note_failure(loop_.clock().now());
    announced_.insert(copy.service);
  } else if (announced_.erase(copy.service) > 0) {
    log_.info(logger, "healthy again");
  } else {
    return;
  }
  hooks_.changed();
  hooks_.announce(copy.service, announced_reason(copy.service));
}

void HealthChecker::set_remark(std::string_view service, std::string remark) {
  if (const auto found = copies_.find(service); found != copies_.end())
    found->second->remark = std::move(remark);
}

void HealthChecker::announce(const std::string& service, std::string_view remark) const {
  hooks_.announce(service, std::string(remark) + ": " + announced_reason(service));
}

void HealthChecker::cancel(Copy& copy) {
  loop_.cancel(std::exchange(copy.timer, 0));
  if (std::exchange(copy.is_checking, false)) runner_.cancel(*copy.record, Errc::cancelled);
  for (Done& done : std::exchange(copy.waiting, {}))
    done(fail(Errc::cancelled, "the service was stopped or reloaded"));
}

void HealthChecker::stop() {
  is_stopped_ = true;
  for (const auto& [service, copy] : copies_) cancel(*copy);
}

Health HealthChecker::health_of(std::string_view service) const {
  const Copy* const copy = find(service);
  return copy == nullptr ? Health::unchecked : copy->state.health();
}

bool HealthChecker::has_passed(std::string_view service) const {
  if (const Copy* const copy = find(service); copy != nullptr && copy->has_passed) return true;
  const ServiceSlot* const slot = running_slot(service);
  return slot != nullptr && (interval_of(*slot->running).count() == 0 ||
                             check_method_of(*slot->running->generation()) == nullptr);
}

bool HealthChecker::is_warming_up(std::string_view service) const {
  const ServiceSlot* const slot = running_slot(service);
  if (slot == nullptr || (has_passed(service) && last_failure(service).empty())) return false;
  const std::chrono::milliseconds warm_up = slot->running->settings().health.warm_up;
  const Copy* const copy = find(service);
  if (copy == nullptr) return warm_up.count() > 0;
  return !copy->has_passed && loop_.clock().now() - copy->running_since < warm_up;
}

std::string HealthChecker::last_failure(std::string_view service) const {
  const Copy* const copy = find(service);
  return copy == nullptr ? std::string() : copy->last_failure;
}

std::string HealthChecker::impairment(std::string_view service) const {
  const Copy* const copy = find(service);
  if (copy == nullptr) return {};
  if (std::string crashed = crashed_task_text(*slot_of(*copy)->running); !crashed.empty()) return crashed;
  for (const auto& [name, failures] : copy->methods)
    if (failures.last_calls.is_broken(loop_.clock().now()))
      return "its method " + name + " fails nearly all of its calls";
  return {};
}

bool HealthChecker::awaits_first_result() const {
  return std::ranges::any_of(services_.running(), [this](const ServiceSlot* slot) {
    return !slot->is_paused && !has_passed(slot->service) && last_failure(slot->service).empty();
  });
}

std::string HealthChecker::announced_reason(std::string_view service) const {
  if (health_of(service) == Health::unhealthy) return find(service)->state.first_reason();
  const ServiceSlot* const slot = running_slot(service);
  if (slot == nullptr || has_passed(service)) return {};
  if (slot->is_paused && last_failure(service).empty()) return {};  // it is neither offered nor checked yet
  return std::string(new_copy_reason);
}

Value HealthChecker::describe(std::string_view service) const {
  const Copy* const copy = find(service);
  if (copy == nullptr) return {};
  Value health{{"state", health_name(copy->state.health())}};
  if (!copy->state.reason().empty()) health.set("reason", copy->state.reason());
  if (copy->state.health() == Health::unhealthy && !copy->remark.empty())
    health.set("reason", copy->state.reason() + "; " + copy->remark);
  if (copy->state.health() != Health::unchecked) health.set("since", rfc3339(copy->state.since()));
  if (copy->state.health() == Health::unchecked && is_warming_up(service)) {
    health.set("warming_up", true).set("since", rfc3339(copy->running_since_wall));
    if (!copy->last_failure.empty()) health.set("reason", copy->last_failure);
  }
  if (copy->state.health() == Health::healthy && copy->history.is_flapping())
    health.set("warning", std::string(CheckHistory::flapping_text) + ": " + copy->last_failure);
  if (const std::vector<Instant>& crashes = slot_of(*copy)->failures;
      crashes.size() > 1 && loop_.clock().now() - crashes.back() < crash_is_recent)
    health.set("keeps_restarting", true);
  Array timers, methods, broken;
  for (const auto& [name, failures] : slot_of(*copy)->running->timer_failures())
    if (failures >= timer_failure_limit) timers.emplace_back(name);
  for (const auto& [name, failures] : copy->methods) {
    const bool is_broken = failures.last_calls.is_broken(loop_.clock().now());
    if (is_broken) broken.emplace_back(name);
    if (is_broken || failures.last_minute.is_failing()) methods.emplace_back(name);
  }
  const auto list = [&health](const char* member, const auto& names) {
    if (!names.empty()) health.set(member, Array(names.begin(), names.end()));
  };
  list("failing_timers", timers);
  list("failing_methods", methods);
  list("broken_methods", broken);
  list("overdue_timers", copy->overdue_timers);
  list("crashed_tasks", slot_of(*copy)->running->background().crashed_tasks);
  return health;
}

}  // namespace p2p
