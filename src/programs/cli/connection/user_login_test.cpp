#include "cli/connection/user_login.hpp"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "auth/jwt.hpp"
#include "base/secrets/digest.hpp"
#include "cli/connection/saved_sso.hpp"

namespace p2p {
namespace {

const WallTime signing_time{std::chrono::seconds(1'795'326'813)};
const std::string cluster = "4e1d07c2a9b84f6e8d3c5b7a90f1e2d3";
const std::string node_uri = "p2p://" + cluster + "/worker/web2";

UserLogin eve() {
  SystemRandom random;
  UserLogin login = UserLogin::make(random);
  login.user = "eve";
  login.cluster_id = cluster;
  return login;
}

class LoginFile : public testing::Test {
 protected:
  LoginFile() {
    char name[] = "/tmp/p2p-login-XXXXXX";
    folder = ::mkdtemp(name);
  }
  ~LoginFile() override { std::filesystem::remove_all(folder); }
  std::string folder;
};

TEST_F(LoginFile, is_private_and_survives_a_round_trip) {
  const UserLogin login = eve();
  EXPECT_EQ(write_login(folder, "prod", login, "PEM").value(), folder + "/logins/prod.pem");
  struct stat facts{};
  ASSERT_EQ(::stat((folder + "/logins/prod.toml").c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 07777, 0600U);
  const auto read = read_login(folder, "prod");
  ASSERT_TRUE(read && *read);
  EXPECT_EQ((*read)->user, "eve");
  EXPECT_EQ((*read)->cluster_id, cluster);
  EXPECT_EQ((*read)->seed.reveal(), login.seed.reveal());
}

TEST_F(LoginFile, tells_a_single_sign_on_from_a_local_user) {
  ASSERT_TRUE(write_saved_sso(folder, "prod", {eve(), 9019}, "PEM"));
  EXPECT_EQ(read_saved_sso(folder, "prod").value_or(SavedSso()).port, 9019);
  EXPECT_TRUE(read_login(folder, "prod").value().has_value());
  ASSERT_TRUE(write_login(folder, "prod", eve(), "PEM"));
  EXPECT_FALSE(read_saved_sso(folder, "prod"));
}

TEST_F(LoginFile, is_gone_after_a_logout) {
  EXPECT_FALSE(remove_login(folder, "prod").value());
  ASSERT_TRUE(write_login(folder, "prod", eve(), "PEM"));
  EXPECT_TRUE(remove_login(folder, "prod").value());
  EXPECT_FALSE(read_login(folder, "prod").value());
  EXPECT_FALSE(read_login("", "prod").value());
}

TEST_F(LoginFile, is_refused_when_it_is_damaged) {
  ASSERT_TRUE(write_login(folder, "prod", eve(), "PEM"));
  std::ofstream(folder + "/logins/prod.toml") << "user = \"eve\"\ncluster = \"4e1d\"\nkey = \"short\"\n";
  const auto read = read_login(folder, "prod");
  ASSERT_FALSE(read);
  EXPECT_TRUE(read.error().message().ends_with("prod.toml: is damaged, so nobody is logged in"));
}

TEST(Signature, proves_to_one_node_who_the_user_is) {
  const UserLogin login = eve();
  SystemRandom random;
  const Result<Secret> text = login.sign_for(node_uri, random, signing_time);
  ASSERT_TRUE(text) << text.error().message();
  const KeyRing node = KeyRing::from_public_keys({*from_base64url(login.public_key().value())}).value();
  TokenRules rules{.issuer = "p2p://" + cluster, .audience = node_uri};
  const Result<TokenClaims> claims = verify_token(text->reveal(), node, rules, signing_time);
  ASSERT_TRUE(claims) << claims.error().message();
  EXPECT_EQ(claims->subject, "eve");
  EXPECT_LE(claims->expires - claims->issued, std::chrono::seconds(60));
  EXPECT_NE(text->reveal(), login.sign_for(node_uri, random, signing_time)->reveal())
      << "each can be used once";
  rules.audience = "p2p://" + cluster + "/worker/web3";
  EXPECT_EQ(verify_token(text->reveal(), node, rules, signing_time).error().message(), "other audience");
}

TEST(Signature, is_never_made_for_another_cluster) {
  SystemRandom random;
  for (const std::string& uri : {std::string(), "p2p://" + std::string(32, 'a') + "/worker/web2"})
    EXPECT_EQ(eve().sign_for(uri, random, signing_time).error().code(), Errc::invalid_params) << uri;
}

}  // namespace
}  // namespace p2p
