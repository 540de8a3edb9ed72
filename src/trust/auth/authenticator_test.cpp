#include "auth/authenticator.hpp"

#include <string>

#include <gtest/gtest.h>

#include "auth/bearer.hpp"
#include "auth/jwt_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_tokens;

class CountingRandom final : public Random {
 public:
  void fill(std::span<std::byte> bytes) override {
    for (std::byte& byte : bytes) byte = static_cast<std::byte>(next_++);
  }

 private:
  unsigned next_ = 1;
};

struct AuthenticatorTest : testing::Test {
  CountingRandom random;
  Authenticator auth{seed_ring(), "c1", random};
  TokenGrant grant{.subject = "client", .role = Role::admin, .scopes = {}, .amr = "local"};
};

TEST_F(AuthenticatorTest, authenticates_a_token_it_issued) {
  const auto token = auth.issue(grant, now());
  ASSERT_TRUE(token);
  EXPECT_EQ(token->expires, now() + std::chrono::hours(24));
  EXPECT_EQ(token->jti.size(), 32U);
  const auto caller = auth.authenticate(token->text, now());
  ASSERT_TRUE(caller);
  EXPECT_EQ((*caller)->subject, "client");
  EXPECT_EQ((*caller)->role, Role::admin);
  EXPECT_EQ((*caller)->amr, "local");
  EXPECT_EQ((*caller)->jti, token->jti);
  EXPECT_EQ(*auth.authenticate(token->text, now()), *caller) << "the second time it comes from the cache";
}

TEST_F(AuthenticatorTest, a_peer_token_is_valid_for_one_request_to_one_node) {
  const PeerRequest drain{"POST", "/peer/drain", "{}"};
  const std::string to_web = peer_audience("web-1", "a-1");
  const std::string token = *auth.sign_for_peer("db-1", drain, to_web, now());
  const auto outcome = [&](const PeerRequest& request, const std::string& audience, int later = 0) {
    const auto caller = auth.authenticate_peer(token, request, audience, now() + std::chrono::seconds(later));
    return caller ? "ok " + (*caller)->subject : caller.error().message();
  };
  EXPECT_EQ(outcome(drain, to_web), "ok db-1");
  EXPECT_EQ(outcome(drain, peer_audience("web-2", "a-1")), "other audience");
  EXPECT_EQ(outcome(drain, peer_audience("web-1", "a-2")), "other audience")
      << "another instance of the node";
  EXPECT_EQ(outcome({"POST", "/peer/drain", "{ }"}, to_web),
            "request refused: the calling node's token was signed for another request; check that no proxy "
            "changes the requests between nodes");
  EXPECT_EQ(outcome({"GET", "/peer/drain", "{}"}, to_web),
            "request refused: the calling node's token was signed for another request; check that no proxy "
            "changes the requests between nodes");
  EXPECT_EQ(outcome({"POST", "/peer/drain?a", "{}"}, to_web),
            "request refused: the calling node's token was signed for another request; check that no proxy "
            "changes the requests between nodes");
  EXPECT_EQ(outcome(drain, to_web, 59), "ok db-1") << "within the leeway";
  EXPECT_EQ(outcome(drain, to_web, 62), "expired 32 s ago");
  EXPECT_EQ(auth.authenticate(token, now()).error().message(), "other audience");
}

TEST_F(AuthenticatorTest, an_ordinary_token_is_not_accepted_as_a_peer_token) {
  grant.role = Role::node;
  const auto token = auth.issue(grant, now());
  EXPECT_EQ(auth.authenticate_peer(token->text, {"GET", "/x", ""}, peer_audience("a", "b"), now())
                .error()
                .message(),
            "other audience");
  EXPECT_EQ(auth.authenticate_peer(token->text, {"GET", "/x", ""}, "p2p-api", now()).error().code(),
            Errc::unauthenticated);
}

TEST_F(AuthenticatorTest, each_token_has_its_own_jti) {
  EXPECT_NE(auth.issue(grant, now())->jti, auth.issue(grant, now())->jti);
}

TEST_F(AuthenticatorTest, a_token_seen_before_still_expires) {
  grant.lifetime = std::chrono::seconds(10);
  const auto token = auth.issue(grant, now());
  ASSERT_TRUE(auth.authenticate(token->text, now()));
  EXPECT_TRUE(auth.authenticate(token->text, now() + std::chrono::seconds(40))) << "within the leeway";
  const auto late = auth.authenticate(token->text, now() + std::chrono::seconds(44));
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().message(), "expired 34 s ago");
}

TEST_F(AuthenticatorTest, a_token_of_another_cluster_is_refused_with_that_reason) {
  CountingRandom other_random;
  auto ring = KeyRing::from_seed(Secret(std::string(32, 'o')));
  ASSERT_TRUE(ring);
  Authenticator other(std::move(*ring), "c2", other_random);
  EXPECT_EQ(auth.authenticate(other.issue(grant, now())->text, now()).error().message(), "other cluster");
}

TEST_F(AuthenticatorTest, refuses_to_issue_an_invalid_grant) {
  for (TokenGrant invalid :
       {TokenGrant{.subject = "", .role = Role::admin}, TokenGrant{.subject = "x", .role = Role::none},
        TokenGrant{.subject = "x", .role = Role::admin, .lifetime = std::chrono::seconds(0)},
        TokenGrant{.subject = "x", .role = Role::admin, .lifetime = std::chrono::seconds(86401)}}) {
    EXPECT_FALSE(auth.issue(invalid, now()));
  }
}

TEST(Bearer, the_scheme_is_read_in_any_case) {
  EXPECT_EQ(*bearer_token("Bearer a.b.c"), "a.b.c");
  EXPECT_EQ(*bearer_token("bearer a.b.c"), "a.b.c");
  EXPECT_EQ(*bearer_token("BEARER  a.b.c"), "a.b.c");
  EXPECT_EQ(*bearer_token("Bearer a b"), "a b") << "white space inside is refused by the verification";
  for (const char* invalid : {"", "Bearer", "Bearer ", "Basic dTpw", "a.b.c", "Bearera.b.c"}) {
    EXPECT_FALSE(bearer_token(invalid)) << invalid;
  }
}

}  // namespace
}  // namespace p2p
