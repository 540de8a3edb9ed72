#include "model/revocations.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

RevocationRule rule_against(std::uint64_t number, std::string subject) {
  return {number,
          [subject = std::move(subject)](const TokenOrigin& held) { return held.subject == subject; }};
}

TEST(Revocations, ends_the_work_of_a_revoked_credential_once_and_leaves_other_work_alone) {
  Revocations revocations;
  int eve = 0, bob = 0;
  const auto of_eve = revocations.watch(TokenOrigin{"eve", "1"}, [&] { ++eve; });
  const auto of_bob = revocations.watch(TokenOrigin{"bob", "2"}, [&] { ++bob; });
  const auto of_service = revocations.watch(std::nullopt, [&] { ++bob; });
  revocations.apply(rule_against(1, "eve"));
  revocations.apply(rule_against(2, "eve"));
  EXPECT_EQ(eve, 1);
  EXPECT_EQ(bob, 0);
}

TEST(Revocations, work_that_is_destroyed_by_the_end_of_other_work_is_not_ended_again) {
  Revocations revocations;
  int ended = 0;
  Revocations::Watch first, second;
  const auto end_both = [&] {
    ++ended;
    first = second = {};
  };
  first = revocations.watch(TokenOrigin{"eve", "1"}, end_both);
  second = revocations.watch(TokenOrigin{"eve", "2"}, end_both);
  revocations.apply(rule_against(1, "eve"));
  EXPECT_EQ(ended, 1);
}

TEST(Revocations, a_caller_that_has_passed_one_rule_is_checked_against_the_next) {
  Revocations revocations;
  Caller caller;
  caller.credential = TokenOrigin{"eve", "1"};
  EXPECT_FALSE(revocations.is_revoked(caller));
  revocations.apply(rule_against(1, "bob"));
  EXPECT_FALSE(revocations.is_revoked(caller));
  revocations.apply(rule_against(2, "eve"));
  EXPECT_TRUE(revocations.is_revoked(caller));
  EXPECT_TRUE(revocations.is_revoked(caller));
}

TEST(TokenOrigin, is_the_same_after_writing_and_reading_and_a_damaged_one_is_refused) {
  const TokenOrigin written{"eve", "1", WallTime(std::chrono::seconds(1'766'000'000)), 7, {"a", "b"}};
  const Value document = written.to_value();
  EXPECT_EQ(TokenOrigin::read(document).value_or(TokenOrigin()).to_value(), document);
  for (const char* member : {"subject", "id", "issued", "epoch", "ancestors"})
    EXPECT_FALSE(TokenOrigin::read(Value(document).set(member, -1))) << member;
}

}  // namespace
}  // namespace p2p
