#include "access/sso/sso_attempts.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

struct WaitingLogins : testing::Test {
  void begin(const std::string& state, const std::string& address = "192.0.2.1") {
    now += std::chrono::milliseconds(1);
    attempts.add({.oidc = {.state = state, .nonce = "of " + state}, .address = address, .began = now});
  }

  SsoAttempts attempts;
  Instant now{std::chrono::hours(1)};
};

TEST_F(WaitingLogins, an_attempt_works_once) {
  begin("a");
  begin("b");
  EXPECT_FALSE(attempts.take("", now));
  EXPECT_EQ(attempts.take("a", now).value().oidc.nonce, "of a");
  EXPECT_FALSE(attempts.take("a", now));
  EXPECT_TRUE(attempts.take("b", now));
}

TEST_F(WaitingLogins, an_attempt_lasts_ten_minutes) {
  begin("a");
  EXPECT_TRUE(attempts.take("a", now + std::chrono::seconds(599)));
  begin("b");
  EXPECT_FALSE(attempts.take("b", now + std::chrono::seconds(600)));
}

TEST_F(WaitingLogins, a_flood_from_one_address_ends_only_its_own_oldest_attempts) {
  begin("alice", "192.0.2.2");
  for (std::size_t i = 0; i <= SsoAttempts::max_attempts; ++i) begin(std::to_string(i));
  EXPECT_TRUE(attempts.take("alice", now));
  EXPECT_FALSE(attempts.take("0", now));
  EXPECT_FALSE(attempts.take("1", now));
  EXPECT_TRUE(attempts.take("2", now));
}

}  // namespace
}  // namespace p2p
