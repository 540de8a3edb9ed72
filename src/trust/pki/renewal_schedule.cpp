#include "pki/renewal_schedule.hpp"

#include <algorithm>
#include <utility>

#include "base/time/backoff.hpp"

namespace p2p {

void RenewalSchedule::Wait::take(std::chrono::seconds longest, Instant now) {
  until = now + pause;
  pause = Backoff{first_retry, longest}.after(pause);
}

bool RenewalSchedule::begin_check(Situation situation, std::size_t node_count, Instant now) {
  if (is_checking_) return false;
  if (situation != situation_) checks_ = {first_retry};
  if (situation.hosts != situation_.hosts ||
      situation.coordinator_instance != situation_.coordinator_instance) {
    for_hosts_ = {first_host_pause};
    for_dates_ = {first_date_pause};
  }
  situation_ = std::move(situation);
  interval_ = std::max(check_interval, std::chrono::seconds(node_count / checks_per_second));
  is_checking_ = now >= checks_.until;
  return is_checking_;
}

bool RenewalSchedule::decide(bool is_due, bool has_other_hosts, Instant now) {
  was_due_ = is_due;
  if (!is_due) for_dates_ = {first_date_pause};
  if ((is_due && now >= for_dates_.until) || (has_other_hosts && now >= for_hosts_.until)) return true;
  retry(now);  // soon, if the two clocks disagree: the other one may be corrected in a moment too
  if (is_due == situation_.is_due_here) checks_ = {first_retry, now + interval_};
  return false;
}

void RenewalSchedule::retry(Instant now) {
  is_checking_ = false;
  checks_.take(interval_, now);
}

bool RenewalSchedule::failed(Instant now) {
  const bool is_reported = checks_.pause >= 4 * first_retry && may_warn(now);
  retry(now);
  return is_reported;
}

bool RenewalSchedule::may_warn(Instant now) {
  if (now < next_warning_) return false;
  next_warning_ = now + std::chrono::hours(1);
  return true;
}

void RenewalSchedule::renewed(bool has_refusals, Instant now) {
  is_checking_ = false;
  checks_ = {first_retry, now + interval_};
  if (was_due_)
    for_dates_.take(std::chrono::hours(1), now);  // until a check finds that the certificate is not due
  if (has_refusals)
    for_hosts_.take(std::chrono::days(1), now);
  else
    for_hosts_ = {first_host_pause, Instant::max()};  // until the situation changes
}

}  // namespace p2p
