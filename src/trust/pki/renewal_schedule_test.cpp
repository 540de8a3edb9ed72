#include "pki/renewal_schedule.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

class RenewalScheduleTest : public testing::Test {
 protected:
  /// Runs a worker for so long and returns how many certificates it got. None of them changes the facts below.
  int renewals_within(std::chrono::seconds time) {
    int count = 0;
    for (const Instant end = now_ + time; now_ < end; now_ += std::chrono::seconds(1)) {
      if (!schedule_.begin_check(situation_, 3, now_)) continue;
      if (!is_reachable_) {
        warnings_ += schedule_.failed(now_) ? 1 : 0;
      } else if (schedule_.decide(is_due_, has_other_hosts_, now_)) {
        ++count;
        schedule_.renewed(has_refusals_, now_);
      }
    }
    return count;
  }

  RenewalSchedule schedule_;
  RenewalSchedule::Situation situation_{"first start", {"10.0.0.6"}, false};
  Instant now_{};
  bool is_reachable_ = true, is_due_ = false, has_other_hosts_ = false, has_refusals_ = false;
  int warnings_ = 0;
};

TEST_F(RenewalScheduleTest, a_wrong_clock_of_the_worker_causes_no_renewal) {
  situation_.is_due_here = true;
  EXPECT_EQ(renewals_within(std::chrono::hours(2)), 0);
}

TEST_F(RenewalScheduleTest, a_corrected_clock_is_noticed_within_the_interval_also_after_long_failures) {
  is_reachable_ = false;
  EXPECT_EQ(renewals_within(std::chrono::minutes(90)), 0);
  EXPECT_EQ(warnings_, 2);
  is_reachable_ = is_due_ = true;
  EXPECT_EQ(renewals_within(RenewalSchedule::check_interval), 1);
}

TEST_F(RenewalScheduleTest, a_renewal_that_does_not_help_is_repeated_hourly_in_the_end) {
  is_due_ = true;
  EXPECT_LE(renewals_within(std::chrono::hours(2)), 9);
  EXPECT_EQ(renewals_within(std::chrono::hours(3)), 3);
}

TEST_F(RenewalScheduleTest, a_coordinator_that_ignores_hosts_is_asked_again_only_after_a_change) {
  has_other_hosts_ = true;
  EXPECT_EQ(renewals_within(std::chrono::hours(5)), 1);
  situation_.hosts = {"10.0.0.7"};
  EXPECT_EQ(renewals_within(std::chrono::seconds(1)), 1);
  situation_.coordinator_instance = "after its upgrade";
  EXPECT_EQ(renewals_within(std::chrono::hours(5)), 1);
}

TEST_F(RenewalScheduleTest, a_refused_name_is_asked_for_again_after_growing_pauses) {
  has_other_hosts_ = has_refusals_ = true;
  EXPECT_EQ(renewals_within(std::chrono::minutes(9)), 1);
  EXPECT_EQ(renewals_within(std::chrono::hours(2)), 3);
}

}  // namespace
}  // namespace p2p
