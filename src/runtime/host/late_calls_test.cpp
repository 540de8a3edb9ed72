#include "host/late_calls.hpp"

#include <gmock/gmock.h>

#include "testing/capture_log.hpp"

namespace p2p {
namespace {

struct LateCallsTest : testing::Test {
  std::int64_t ticket_of(const std::string& token, Role role = Role::viewer) {
    auto caller = std::make_shared<Caller>();
    caller->subject = "eve";
    caller->role = role;
    caller->jti = token;
    caller->credential = TokenOrigin{.subject = "eve", .id = token};
    return calls.ticket_for(caller);
  }
  Result<LateCall> admit(std::int64_t ticket, bool has_returned) {
    return calls.admit(Value{{"id", 7}, {"ticket", ticket}, {"method", "sell"}, {"returned", has_returned}});
  }

  CaptureLog log;
  Revocations revocations;
  LateCalls calls{{"shop", {"sell"}}, revocations, nullptr, log};
};

TEST_F(LateCallsTest, a_result_that_came_after_the_deadline_is_no_successful_return) {
  EXPECT_NE(admit(ticket_of("a"), true)->promotion, nullptr);
  calls.note_discarded_result(7);
  EXPECT_EQ(admit(ticket_of("a"), true)->promotion, nullptr);
  EXPECT_EQ(admit(ticket_of("a"), true)->caller->role, Role::viewer);
  EXPECT_FALSE(
      calls.admit(Value{{"id", 7}, {"ticket", ticket_of("a")}, {"method", "sell"}, {"bound", true}}));
}

TEST_F(LateCallsTest, a_revoked_caller_has_no_rights_left) {
  revocations.apply({.number = 1, .is_revoked = [](const TokenOrigin& token) { return token.id == "a"; }});
  EXPECT_FALSE(admit(ticket_of("a"), false));
  EXPECT_TRUE(admit(ticket_of("b"), false));
  const CallerPtr revoked = admit(ticket_of("a"), true)->promotion->caller;
  EXPECT_EQ(revoked->role, Role::none);
  EXPECT_FALSE(admit(calls.ticket_for(revoked), false));
}

TEST_F(LateCallsTest, only_callers_that_were_not_used_lately_are_forgotten) {
  const std::int64_t idle = ticket_of("idle", Role::admin), busy = ticket_of("busy");
  for (std::size_t i = 0; i < RecentCallers::capacity; ++i) {
    ticket_of(std::to_string(i));
    ASSERT_TRUE(admit(busy, false));
  }
  EXPECT_EQ(ticket_of("busy"), busy);
  EXPECT_FALSE(admit(idle, false));
  EXPECT_EQ(admit(idle, true)->promotion->caller->role, Role::viewer);
}

TEST_F(LateCallsTest, an_invented_origin_is_refused) {
  EXPECT_FALSE(admit(12345, false));
  for (const Value& after : {Value(7), Value("sell"), Value::array(), Value{{"method", "sell"}},
                             Value{{"id", 7}, {"ticket", ticket_of("a")}, {"method", "other"}}})
    EXPECT_EQ(calls.admit(after).error().code(), Errc::invalid_params);
}

}  // namespace
}  // namespace p2p
