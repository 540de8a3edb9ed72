#include "auth/request_rates.hpp"

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

class RequestRatesTest : public testing::Test {
 protected:
  RequestRatesTest() { rates_.set_limit(1'000); }

  /// How many of `tries` requests are accepted.
  int accepted(const std::string& user, int tries) {
    int count = 0;
    for (int i = 0; i < tries; ++i) count += rates_.count(user, clock_.now()) ? 0 : 1;
    return count;
  }

  RequestRates rates_;
  ManualClock clock_;
};

TEST_F(RequestRatesTest, a_user_may_send_twice_the_limit_at_once_and_then_the_limit_each_second) {
  EXPECT_EQ(accepted("ann", 5'000), 2'000);
  EXPECT_EQ(accepted("eve", 5'000), 2'000) << "others are not concerned";
  clock_.advance(1ms);
  EXPECT_EQ(accepted("ann", 10), 1);
  clock_.advance(1s);
  EXPECT_EQ(accepted("ann", 5'000), 1'000);
  clock_.advance(1h);
  EXPECT_EQ(accepted("ann", 5'000), 2'000);
}

TEST_F(RequestRatesTest, a_refusal_says_how_long_to_wait_and_once_a_minute_that_it_is_to_be_logged) {
  EXPECT_EQ(accepted("ann", 2'000), 2'000);
  const auto refused = rates_.count("ann", clock_.now());
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->wait, 1ms);
  EXPECT_EQ(refused->limit, 1'000U);
  EXPECT_TRUE(refused->is_first);
  EXPECT_FALSE(rates_.count("ann", clock_.now())->is_first);
  clock_.advance(1min);
  EXPECT_EQ(accepted("ann", 2'000), 2'000);
  EXPECT_TRUE(rates_.count("ann", clock_.now())->is_first);
}

TEST_F(RequestRatesTest, a_batch_fits_as_a_whole_or_not_at_all_also_under_a_low_limit) {
  rates_.set_limit(1);
  const auto send = [&] {  // the batch as one request, then what it holds
    const auto refused = rates_.count("ann", clock_.now());
    return refused ? refused : rates_.count("ann", clock_.now(), RequestRates::min_at_once, 1);
  };
  EXPECT_FALSE(send());
  clock_.advance(50s);
  const auto refused = send();
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->wait, 51s) << "the refused batch has counted as one request";
  clock_.advance(refused->wait - 1s);
  const auto too_early = send();
  ASSERT_TRUE(too_early);
  clock_.advance(too_early->wait);
  EXPECT_FALSE(send());
}

TEST_F(RequestRatesTest, zero_is_no_limit_and_a_change_counts_at_once) {
  rates_.set_limit(0);
  EXPECT_EQ(accepted("ann", 10'000), 10'000);
  rates_.set_limit(100);
  EXPECT_EQ(accepted("ann", 10'000), 200);
}

TEST_F(RequestRatesTest, remembers_a_limited_number_of_users) {
  rates_.set_limit(10);
  for (std::size_t i = 0; i < RequestRates::max_users; ++i) EXPECT_EQ(accepted(std::to_string(i), 1), 1);
  EXPECT_EQ(accepted("new", 200), 200) << "there is no room";
  clock_.advance(1s);
  EXPECT_EQ(accepted("new", 200), 100) << "those who have paused make room";
}

}  // namespace
}  // namespace p2p
