#include "host/late_calls.hpp"

#include <gmock/gmock.h>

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
  Result<LateCall> admit(std::int64_t ticket, bool is_bound = false) {
    // A host of 1.5.0 reports a successful return, which changes nothing.
    return calls.admit(
        Value{{"id", 7}, {"ticket", ticket}, {"method", "sell"}, {"returned", true}, {"bound", is_bound}});
  }
  static void expect_refusal(const Result<LateCall>& call) {
    ASSERT_FALSE(call);
    EXPECT_THAT(call.error().message(), testing::HasSubstr("spawn or as_service"));
  }

  Revocations revocations;
  LateCalls calls{{"shop", {"sell"}}, revocations};
};

TEST_F(LateCallsTest, a_late_call_has_the_lower_of_its_callers_and_the_services_role) {
  EXPECT_EQ(admit(ticket_of("a"))->caller->subject, "eve");
  EXPECT_EQ(admit(ticket_of("a"))->caller->role, Role::viewer);
  EXPECT_EQ(admit(ticket_of("b", Role::admin))->caller->role, Role::operator_);
}

TEST_F(LateCallsTest, a_bound_call_is_refused_after_a_result_that_came_too_late) {
  EXPECT_TRUE(admit(ticket_of("a"), true));
  calls.note_discarded_result(7);
  EXPECT_TRUE(admit(ticket_of("a")));
  expect_refusal(admit(ticket_of("a"), true));
}

TEST_F(LateCallsTest, a_revoked_caller_has_no_rights_left) {
  revocations.apply({.number = 1, .is_revoked = [](const TokenOrigin& token) { return token.id == "a"; }});
  expect_refusal(admit(ticket_of("a")));
  EXPECT_TRUE(admit(ticket_of("b")));
}

TEST_F(LateCallsTest, only_callers_that_were_not_used_lately_are_forgotten) {
  const std::int64_t idle = ticket_of("idle", Role::admin), busy = ticket_of("busy");
  for (std::size_t i = 0; i < RecentCallers::capacity; ++i) {
    ticket_of(std::to_string(i));
    ASSERT_TRUE(admit(busy));
  }
  EXPECT_EQ(ticket_of("busy"), busy);
  expect_refusal(admit(idle));
}

TEST_F(LateCallsTest, an_invented_origin_is_refused) {
  EXPECT_FALSE(admit(12345));
  for (const Value& after : {Value(7), Value("sell"), Value::array(), Value{{"method", "sell"}},
                             Value{{"id", 7}, {"ticket", ticket_of("a")}, {"method", "other"}}})
    EXPECT_EQ(calls.admit(after).error().code(), Errc::invalid_params);
}

}  // namespace
}  // namespace p2p
