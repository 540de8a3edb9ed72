#include "auth/failed_logins.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

TEST(FailedLogins, the_wait_doubles_up_to_a_quarter_of_an_hour_and_ends_with_a_success) {
  FailedLogins logins;
  Instant now{1h};
  for (int i = 1; i < FailedLogins::free_attempts; ++i) logins.add("10.0.0.1", now);
  EXPECT_TRUE(logins.check("10.0.0.1", now));
  logins.add("10.0.0.1", now);
  const auto refused = logins.check("10.0.0.1", now);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::rate_limited);
  EXPECT_EQ(refused.error().detail()["retry_after"], Value(1));
  EXPECT_TRUE(logins.check("10.0.0.2", now)) << "others are not concerned";
  EXPECT_TRUE(logins.check("10.0.0.1", now + 1s));
  for (int i = 0; i < 50; ++i) logins.add("10.0.0.1", now);
  EXPECT_FALSE(logins.check("10.0.0.1", now + 15min - 1s));
  EXPECT_TRUE(logins.check("10.0.0.1", now + 15min));
  logins.clear("10.0.0.1");
  EXPECT_TRUE(logins.check("10.0.0.1", now));
}

TEST(FailedLogins, remembers_a_limited_number_of_addresses) {
  FailedLogins logins;
  const Instant now{1h};
  for (int i = 0; i < 3 * static_cast<int>(FailedLogins::max_addresses); ++i)
    logins.add(std::to_string(i), now);
  for (int i = 0; i < FailedLogins::free_attempts; ++i) logins.add("new", now);
  EXPECT_FALSE(logins.check("new", now)) << "addresses that do not wait make room";
}

}  // namespace
}  // namespace p2p
