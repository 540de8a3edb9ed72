#include "pki/enrolment_register.hpp"

#include <gtest/gtest.h>

#include "pki/pki_test_kit.hpp"

namespace p2p {
namespace {

using test_pki::now, test_pki::problem;
using Purpose = EnrolmentToken::Purpose;

constexpr std::chrono::hours hour{1};

class EnrolmentRegisterTest : public testing::Test {
 protected:
  EnrolmentToken issue(int uses = 1, std::chrono::seconds lifetime = hour, WallTime at = now()) {
    return enrolments.issue(Purpose::join, uses, lifetime, std::string(43, 'h'), random, at).value();
  }
  std::string use(const EnrolmentToken& token, WallTime at = now()) {
    return problem(enrolments.use(token.purpose, token.id, token.secret, at));
  }

  SystemRandom random;
  EnrolmentRegister enrolments;
  const std::string remedy = "; create a new one on the coordinator with p2p_admin token join";
  const std::string unknown = "join token: unknown" + remedy;
};

TEST_F(EnrolmentRegisterTest, a_token_is_good_for_as_many_uses_as_it_was_issued_for) {
  const EnrolmentToken once = issue(), thrice = issue(3);
  EXPECT_EQ(use(once), "ok");
  EXPECT_EQ(use(once), "join token: already used" + remedy);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(use(thrice), "ok");
  EXPECT_EQ(use(thrice), "join token: already used" + remedy);
}

TEST_F(EnrolmentRegisterTest, an_expired_token_is_refused_and_forgotten_after_a_day) {
  const EnrolmentToken token = issue(2);
  EXPECT_EQ(use(token, now() + hour - std::chrono::seconds(1)), "ok");
  EXPECT_EQ(use(token, now() + hour), "join token: expired 0s ago" + remedy);
  EXPECT_EQ(use(token, now() + hour + std::chrono::seconds(200)), "join token: expired 3m ago" + remedy);
  EXPECT_EQ(enrolments.list().size(), 1U);
  EXPECT_EQ(use(token, now() + hour + std::chrono::days(1)), unknown);
  EXPECT_TRUE(enrolments.list().empty());
}

TEST_F(EnrolmentRegisterTest, a_wrong_secret_looks_like_an_unknown_id) {
  const EnrolmentToken token = issue(), other = issue();
  const Secret longer(std::string(token.secret.reveal()) + "A");
  for (const Secret* const secret : {&other.secret, &longer})
    EXPECT_EQ(problem(enrolments.use(Purpose::join, token.id, *secret, now())), unknown);
  EXPECT_EQ(problem(enrolments.use(Purpose::join, token.id, Secret(), now())), unknown);
  EXPECT_EQ(problem(enrolments.use(Purpose::join, "000000000000", token.secret, now())), unknown);
  EXPECT_EQ(use(token), "ok") << "failed attempts cost no use";
  EXPECT_EQ(problem(enrolments.use(Purpose::join, token.id, other.secret, now())), unknown)
      << "whether it was used is for those who have it";
}

TEST_F(EnrolmentRegisterTest, a_join_token_is_no_claim) {
  const EnrolmentToken token = issue();
  const auto used = enrolments.use(Purpose::claim, token.id, token.secret, now());
  ASSERT_FALSE(used);
  EXPECT_EQ(used.error().code(), Errc::unauthenticated);
  EXPECT_EQ(used.error().message(),
            "claim token: unknown; ask an administrator of the cluster for a new one");
}

TEST_F(EnrolmentRegisterTest, lists_and_removes_tokens) {
  const EnrolmentToken first = issue(40, 24 * hour), second = issue();
  ASSERT_EQ(enrolments.list().size(), 2U);
  EXPECT_EQ(enrolments.list()[0].id, first.id);
  EXPECT_EQ(enrolments.list()[0].uses_left, 40);
  EXPECT_EQ(enrolments.list()[0].expires, now() + 24 * hour);
  EXPECT_TRUE(enrolments.remove(first.id));
  EXPECT_FALSE(enrolments.remove(first.id));
  EXPECT_EQ(use(first), unknown);
  EXPECT_EQ(use(second), "ok");
}

TEST_F(EnrolmentRegisterTest, is_the_same_after_it_was_written_and_read) {
  const EnrolmentToken used = issue(), open = issue(2);
  EXPECT_EQ(use(used), "ok");
  EXPECT_EQ(use(open), "ok");
  const std::string text = enrolments.serialise();
  EXPECT_FALSE(text.contains(open.secret.reveal())) << "the file must not let its reader join";
  enrolments = EnrolmentRegister::parse(text).value();
  EXPECT_EQ(enrolments.serialise(), text);
  EXPECT_EQ(use(used), "join token: already used" + remedy);
  EXPECT_EQ(use(open), "ok");
  EXPECT_EQ(use(open), "join token: already used" + remedy);
  EXPECT_TRUE(EnrolmentRegister::parse(EnrolmentRegister().serialise())->list().empty());
}

TEST_F(EnrolmentRegisterTest, damaged_text_is_refused_with_the_place) {
  issue();
  const std::string text = enrolments.serialise();
  for (std::size_t size = 0; size + 1 < text.size(); ++size)
    ASSERT_FALSE(EnrolmentRegister::parse(text.substr(0, size))) << size;
  const auto changed = [&](std::string_view from, std::string_view to) {
    std::string other = text;
    return problem(EnrolmentRegister::parse(other.replace(text.find(from), from.size(), to)));
  };
  const std::string hint =
      "; restore it from a backup, or delete it, which invalidates all unused join and claim tokens";
  EXPECT_EQ(changed("\"format\":1", "\"format\":2"), "list of issued tokens: has an unknown format" + hint);
  const std::string damaged = "list of issued tokens: token 1 is damaged" + hint;
  EXPECT_EQ(changed("\"uses_left\":1", "\"uses_left\":-1"), damaged);
  EXPECT_EQ(changed("\"uses_left\":1", "\"uses_left\":10001"), damaged);
  EXPECT_EQ(changed("\"uses_left\":1", "\"uses_left\":\"1\""), damaged);
  EXPECT_EQ(changed("\"join\"", "\"admin\""), damaged);
  EXPECT_EQ(changed("\"expires\":", "\"expires\":9999999"), damaged);
  EXPECT_EQ(changed("\"secret_sha256\":\"", "\"secret_sha256\":\"0"), damaged);
  EXPECT_EQ(changed("\"id\":\"", "\"id\":\"x"), damaged);
}

TEST_F(EnrolmentRegisterTest, holds_a_thousand_tokens_and_makes_room_from_those_that_are_over) {
  const EnrolmentToken first = issue();
  for (std::size_t i = 1; i < EnrolmentRegister::max_tokens; ++i) issue();
  const auto issue_one = [&] {
    return problem(enrolments.issue(Purpose::claim, 1, hour, std::string(43, 'h'), random, now()));
  };
  EXPECT_EQ(issue_one(),
            "the claim token was not created: 1000 join and claim tokens are still valid, which is the "
            "limit; list them with `p2p_admin token ls` and revoke some");
  EXPECT_EQ(use(first), "ok");
  EXPECT_EQ(issue_one(), "ok");
  EXPECT_NE(issue_one(), "ok");
  EXPECT_TRUE(EnrolmentRegister::parse(enrolments.serialise()));
}

TEST_F(EnrolmentRegisterTest, refuses_tokens_without_a_use_or_an_end) {
  const auto attempt = [&](int uses, std::chrono::seconds lifetime) {
    return problem(enrolments.issue(Purpose::join, uses, lifetime, std::string(43, 'h'), random, now()));
  };
  EXPECT_EQ(attempt(0, hour), "the join token was not created: it cannot have 0 uses; specify 1 to 10000");
  EXPECT_EQ(attempt(10'001, hour),
            "the join token was not created: it cannot have 10001 uses; specify 1 to 10000");
  EXPECT_EQ(attempt(1, std::chrono::seconds(0)),
            "the join token was not created: it cannot be valid for 0 s; specify 1 s to 366 days");
  EXPECT_NE(attempt(1, std::chrono::seconds::max()), "ok");
  EXPECT_EQ(attempt(10'000, std::chrono::days(366)), "ok");
}

}  // namespace
}  // namespace p2p
