#include "auth/open_sessions.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

struct OpenSessionsTest : testing::Test {
  std::string begin(const std::string& subject) {
    return sessions.begin("head.claims.signature", subject, now + std::chrono::hours(1), now, random);
  }

  std::string saved_text() {
    std::string saved;
    EXPECT_TRUE(sessions.save([&](const std::string& text) -> Result<void> {
      saved = text;
      return {};
    }));
    return saved;
  }

  SystemRandom random;
  WallTime now{std::chrono::hours(500'000)};
  OpenSessions sessions;
};

TEST_F(OpenSessionsTest, a_cookie_works_after_a_restart_and_until_its_logout) {
  const std::string cookie = begin("ann"), other = begin("ann");
  OpenSessions restarted;
  restarted.load(saved_text());
  EXPECT_EQ(restarted.token_of(cookie).value_or(""), "head.claims.signature");
  restarted.end(cookie);
  EXPECT_FALSE(restarted.token_of(cookie));
  EXPECT_TRUE(restarted.token_of(other));
}

TEST_F(OpenSessionsTest, a_logout_that_was_not_saved_fails_until_it_is) {
  const std::string cookie = begin("ann");
  ASSERT_NE(saved_text(), "");
  const auto broken = [](const std::string&) -> Result<void> { return fail(Errc::unavailable, "read-only"); };
  for (int attempt = 0; attempt < 2; ++attempt) {
    sessions.end(cookie);
    EXPECT_FALSE(sessions.save(broken));
  }
  EXPECT_EQ(saved_text(), R"({"sessions":[]})");
  sessions.end(cookie);
  EXPECT_TRUE(sessions.save(broken));
}

TEST_F(OpenSessionsTest, a_cut_cookie_and_a_damaged_file_open_nothing) {
  const std::string cookie = begin("ann"), saved = saved_text();
  for (std::size_t size = 0; size < cookie.size(); ++size)
    EXPECT_FALSE(sessions.token_of(cookie.substr(0, size)));
  for (const std::string& text : {saved.substr(1), std::string(R"({"sessions": [3, {"pad": "!"}]})")}) {
    OpenSessions restarted;
    restarted.load(text);
    EXPECT_FALSE(restarted.token_of(cookie));
  }
}

TEST_F(OpenSessionsTest, a_user_who_keeps_logging_in_ends_only_their_own_oldest_sessions) {
  const std::string of_ann = begin("ann"), first = begin("eve");
  std::string last;
  for (std::size_t i = 0; i < OpenSessions::max_sessions; ++i) last = begin("eve");
  EXPECT_TRUE(sessions.token_of(of_ann));
  EXPECT_FALSE(sessions.token_of(first));
  EXPECT_TRUE(sessions.token_of(last));
}

}  // namespace
}  // namespace p2p
