// The health of one copy of a service, from the results of its checks and the counts of its calls.
//
// Pure. Threads: one.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

enum class Health : std::uint8_t { unchecked, healthy, warning, unhealthy };
[[nodiscard]] std::string_view health_name(Health health) noexcept;

/// What one run of health_check means.
struct CheckResult {
  static constexpr std::size_t max_reason =
      300;  ///< bytes; other nodes fetch it. A longer one ends with "..."

  Health health = Health::unchecked;  ///< `unchecked`: it says nothing
  std::string reason{};               ///< one line
  std::string status{};               ///< as the service has returned it
  bool was_tolerated = false;         ///< a failure that release 1.5.0 did not count as one

  [[nodiscard]] static CheckResult of(const Result<Value>& result);
};

/// Two results in a row change the state. A copy that was not checked before needs only one that does not fail.
class HealthState {
 public:
  /// Returns whether the state has changed.
  bool add(const CheckResult& result, WallTime now);

  [[nodiscard]] Health health() const noexcept { return health_; }
  [[nodiscard]] WallTime since() const noexcept { return since_; }
  [[nodiscard]] const std::string& reason() const noexcept { return reason_; }
  /// As of the last change. It is announced, since a reason that contains the time would cause gossip at each check.
  [[nodiscard]] const std::string& first_reason() const noexcept { return first_reason_; }

 private:
  Health health_ = Health::unchecked, previous_ = Health::unchecked;
  WallTime since_{};
  std::string reason_, first_reason_;
};

/// Tells whether a method has failed half of at least 20 calls in the last minute.
class FailureWindow {
 public:
  static constexpr std::chrono::seconds sample_interval{5};

  /// The totals of the method; call it every `sample_interval`.
  void add(std::uint64_t calls, std::uint64_t failures, Instant now);
  [[nodiscard]] bool is_failing() const noexcept;

 private:
  struct Totals {
    std::uint64_t calls, failures;
    Instant at;
  };
  std::vector<Totals> samples_;
};

/// Tells whether nearly all of a method's last calls have failed, however rarely it is called.
class RecentFailures {
 public:
  /// A method that nobody calls any more does no harm.
  static constexpr std::chrono::minutes forget_after{5};

  /// The totals of the method; call it regularly.
  void add(std::uint64_t calls, std::uint64_t failures, Instant now);
  [[nodiscard]] bool is_broken(Instant now) const noexcept;

 private:
  struct Totals {
    std::uint64_t calls, failures;
  };
  std::vector<Totals> samples_;  // the fewest that span enough calls
  Instant failed_at_{};
};

}  // namespace p2p
