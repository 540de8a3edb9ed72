#include "client/own_token.hpp"

#include <gtest/gtest.h>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

std::string token_with_claims(std::string_view claims) { return "e30." + base64url(claims) + ".c2ln"; }

Error expired_login_error() {
  return {Errc::unauthenticated, "your login has expired",
          Value{{"reason", "login_expired"}, {"hint", "log in again: p2p_admin login HOST:PORT --sso abc"}}};
}

TEST(OwnToken, a_text_that_is_no_token_has_no_role_and_no_end) {
  for (const char* text : {"", ".", "..", "a.b", "a.!.c", "a.W10.c"}) {
    EXPECT_FALSE(is_below_admin(text)) << text;
    EXPECT_FALSE(login_end_of(text)) << text;
  }
}

TEST(OwnToken, shows_a_promotion) {
  const std::string viewer = token_with_claims(R"({"role":"viewer"})"),
                    admin = token_with_claims(R"({"role":"admin"})");
  EXPECT_TRUE(is_below_admin(viewer));
  EXPECT_FALSE(is_below_admin(admin));
  EXPECT_FALSE(have_same_role(viewer, admin));
  EXPECT_TRUE(have_same_role(viewer, token_with_claims(R"({"role":"viewer","jti":"2"})")));
}

TEST(OwnToken, the_command_that_logs_in_again_gets_the_address) {
  EXPECT_EQ(with_login_address(expired_login_error(), "ctl:8001").detail()["hint"],
            Value("log in again: p2p_admin login ctl:8001 --sso abc"));
}

TEST(OwnToken, only_the_holder_of_a_single_sign_on_asks_whether_it_has_ended) {
  int requests = 0;
  ChannelAccess access{.server = ServerAddress(std::string("/nowhere")),
                       .address = "ctl:8001",
                       .token = token_with_claims(R"({"role":"admin"})"),
                       .fetch_token = [&requests]() -> Result<std::string> {
                         ++requests;
                         return fail(expired_login_error());
                       }};
  EXPECT_FALSE(find_ended_login(access));
  EXPECT_EQ(requests, 0);
  access.token = token_with_claims(R"({"login_exp":1800000000})");
  EXPECT_TRUE(find_ended_login(access));
  access.fetch_token = []() -> Result<std::string> { return fail(Errc::node_unreachable, "down"); };
  EXPECT_FALSE(find_ended_login(access));
}

}  // namespace
}  // namespace p2p
