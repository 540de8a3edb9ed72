// RenewalSchedule: when a worker checks its certificate against the coordinator's clock, and when it asks for a new one.
//
// The coordinator's clock decides, because new certificates get their dates from it. So a worker whose own clock is
// wrong does not renew in vain. A renewal that does not help, or a name that is refused, is repeated after growing pauses.
//
// Threads: one at a time. No I/O.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "base/time/clock.hpp"

namespace p2p {

class RenewalSchedule {
 public:
  /// Bounds how long a certificate stays invalid after a clock was corrected. A check costs a TLS handshake.
  static constexpr std::chrono::seconds check_interval{30};
  /// In a large cluster the interval grows, so that the coordinator gets about this many checks per second.
  static constexpr std::size_t checks_per_second = 10;

  /// A change of any member causes a check at once.
  struct Situation {
    std::string coordinator_instance;  ///< differs after each start of the coordinator
    std::vector<std::string> hosts;    ///< those that the certificate should have
    bool is_due_here = false;          ///< by this machine's clock
    friend bool operator==(const Situation&, const Situation&) = default;
  };

  /// Whether a check begins now. It lasts until `retry`, `failed` or `renewed`, or until `decide` returns false.
  [[nodiscard]] bool begin_check(Situation situation, std::size_t node_count, Instant now);
  /// Whether to ask for a certificate. `is_due`: by the coordinator's clock. `has_other_hosts`: than the situation.
  [[nodiscard]] bool decide(bool is_due, bool has_other_hosts, Instant now);

  void retry(Instant now);
  /// As `retry`. True when the failure is worth a warning: it has lasted a few tries, and `may_warn`.
  [[nodiscard]] bool failed(Instant now);
  /// True at most once an hour.
  [[nodiscard]] bool may_warn(Instant now);
  /// `has_refusals`: the coordinator has refused a host, and may grant it later.
  void renewed(bool has_refusals, Instant now);

 private:
  /// A pause that doubles each time it is taken.
  struct Wait {
    std::chrono::seconds pause;
    Instant until{};
    void take(std::chrono::seconds longest, Instant now);
  };
  static constexpr std::chrono::seconds first_retry{1}, first_date_pause{30}, first_host_pause{600};

  Situation situation_;
  std::chrono::seconds interval_ = check_interval;
  bool is_checking_ = false;
  bool was_due_ = false;  // at the last `decide`
  Wait checks_{first_retry}, for_dates_{first_date_pause}, for_hosts_{first_host_pause};
  Instant next_warning_{};
};

}  // namespace p2p
