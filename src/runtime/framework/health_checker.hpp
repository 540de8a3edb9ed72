// HealthChecker: calls health_check of each running service of this node, and watches its timers and methods
// (docs/guide/service-health.md). It only observes: it never refuses a call or restarts a service.
//
// A service has one check at a time. What is known belongs to one generation, and is discarded with it.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it, and the loop no longer runs when it is destroyed.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/secrets/random.hpp"
#include "framework/health_state.hpp"
#include "framework/inherited_faults.hpp"
#include "framework/service_registry.hpp"

namespace p2p {

class HealthChecker {
 public:
  static constexpr std::int64_t timer_failure_limit = 3;  ///< in a row

  struct Hooks {
    /// `announced_reason` of some service may have changed.
    std::function<void()> changed;
    /// The service has become unhealthy or, without a reason, healthy again.
    std::function<void(const std::string& service, const std::string& reason)> announce;
  };
  using Done = std::move_only_function<void(Result<void>)>;

  HealthChecker(ServiceRegistry& services, Random& random, Log& log, Hooks hooks);
  HealthChecker(const HealthChecker&) = delete;
  HealthChecker& operator=(const HealthChecker&) = delete;
  ~HealthChecker();

  /// For services that set none; 0: they are checked only by `check`.
  void set_default_interval(std::chrono::milliseconds interval) noexcept { default_interval_ = interval; }
  /// For a service with an inherited fault of its check, a failure that release 1.5.0 tolerated is only a warning.
  /// `faults` outlives this object.
  void connect_inherited(InheritedFaults& faults) noexcept { inherited_ = &faults; }
  /// Null until it is connected.
  [[nodiscard]] const InheritedFaults* inherited() const noexcept { return inherited_; }
  /// Call it when services have changed, and once a second.
  void update();
  /// The node is stopping: cancels the running checks, and starts no more.
  void stop();
  /// For a rollout: the result of the running check or of a new one. A warning is an error too.
  void check(const std::string& service, Done done);
  /// Says what is being done about an unhealthy copy. `describe` appends it to the reason.
  void set_remark(std::string_view service, std::string remark);
  /// Announces again that the service is unhealthy, with this remark.
  void announce(const std::string& service, std::string_view remark) const;

  [[nodiscard]] Health health_of(std::string_view service) const;
  /// Whether the running generation has passed its check once, perhaps with a warning. Also true if it has no usable
  /// check or periodic checks are off; false if the service is not running.
  [[nodiscard]] bool has_passed(std::string_view service) const;
  /// Whether it has yet to pass, and health.warm_up has not elapsed since its start. Without periodic checks, that is
  /// known only once `check` has failed.
  [[nodiscard]] bool is_warming_up(std::string_view service) const;
  /// The reason of the running generation's last failed check, or empty.
  [[nodiscard]] std::string last_failure(std::string_view service) const;
  /// "its method price fails nearly all of its calls", or the same for a crashed task; usually empty.
  [[nodiscard]] std::string impairment(std::string_view service) const;
  /// Whether the first check of some service has no result yet.
  [[nodiscard]] bool awaits_first_result() const;
  /// Why calls should avoid the service: it is unhealthy, or has not passed yet. Otherwise empty.
  [[nodiscard]] std::string announced_reason(std::string_view service) const;
  /// {"state", "reason", "since", "warming_up", "warning", "keeps_restarting", "failing_timers", "failing_methods",
  /// "broken_methods", "overdue_timers", "crashed_tasks"}; null when the service is not running.
  [[nodiscard]] Value describe(std::string_view service) const;

 private:
  struct Copy;

  [[nodiscard]] const Copy* find(std::string_view service) const;
  [[nodiscard]] const ServiceSlot* slot_of(const Copy& copy) const;
  [[nodiscard]] const ServiceSlot* running_slot(std::string_view service) const;
  [[nodiscard]] std::chrono::milliseconds interval_of(const LiveService& live) const;
  void note_result(Copy& copy, const CheckResult& result);
  void update(Copy& copy, const ServiceSlot& slot);
  void sample_methods(Copy& copy, const Generation& generation);
  void watch_timers(Copy& copy, const LiveService& live);
  void watch_inherited(const Copy& copy, LiveService& live);
  [[nodiscard]] CheckResult with_inherited(Copy& copy, CheckResult result) const;
  void schedule(Copy& copy, std::chrono::milliseconds delay);
  void start(Copy& copy);
  void finish(Copy& copy, const CheckResult& given);
  void report_change(const Copy& copy);
  void cancel(Copy& copy);

  ServiceRegistry& services_;
  CallRunner& runner_;
  Executor& loop_;
  Random& random_;
  Log& log_;
  const Hooks hooks_;
  InheritedFaults* inherited_ = nullptr;
  std::chrono::milliseconds default_interval_{0};
  std::map<std::string, std::unique_ptr<Copy>, std::less<>> copies_;  // by service
  std::set<std::string> announced_;  // as unhealthy, perhaps for an earlier generation
  bool is_stopped_ = false;
};

}  // namespace p2p
