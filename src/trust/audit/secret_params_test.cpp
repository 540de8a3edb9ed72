#include "audit/secret_params.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

TEST(SecretParams, secrets_are_recognised_in_any_spelling) {
  for (const char* name : {"password",
                           "Password",
                           "PGPASSWORD",
                           "new_password2",
                           "passwordConfirmation",
                           "password_for_db",
                           "passwords",
                           "password_hash",
                           "db-pass",
                           "pwd",
                           "passphrase",
                           "secret",
                           "clientSecret",
                           "secret_key_base",
                           "token",
                           "accessToken",
                           "authtoken",
                           "ID_TOKEN",
                           "token_value",
                           "apiKey",
                           "APIKey",
                           "API_KEY",
                           "apikey",
                           "X-Api-Key",
                           "api.keys",
                           "privateKeyPem",
                           "private_key_b64",
                           "AWS_SECRET_ACCESS_KEY",
                           "credentials",
                           "Authorization",
                           "Cookie",
                           "pin"})
    EXPECT_TRUE(is_secret_param(name, "x")) << name;
}

TEST(SecretParams, harmless_names_are_kept) {
  for (const char* name : {"",
                           "key",
                           "keys",
                           "cache_key",
                           "publicKey",
                           "idempotency_key",
                           "monkey",
                           "keyboard",
                           "bypass",
                           "compass",
                           "passenger",
                           "author",
                           "secretary",
                           "tokenizer",
                           "token_id",
                           "token_type",
                           "nextPageToken",
                           "password_file",
                           "password_policy",
                           "secret_name",
                           "api_key_id",
                           "PWD",
                           "passwordless",
                           "mapping",
                           "value",
                           "code",
                           "data"})
    EXPECT_FALSE(is_secret_param(name, "x")) << name;
}

TEST(SecretParams, flags_and_counts_are_kept) {
  EXPECT_FALSE(is_secret_param("reset_password", true));
  EXPECT_FALSE(is_secret_param("password", nullptr));
  EXPECT_FALSE(is_secret_param("max_tokens", 100));
  EXPECT_FALSE(is_secret_param("password_min_length", 12));
  EXPECT_TRUE(is_secret_param("password", 123456));
}

TEST(SecretParams, nested_secrets_are_masked_also_in_kept_text) {
  const Value params = *json::parse(
      R"({"users":[{"name":"ann","pass\u0077ord":"a"}],"credentials":{"user":"b"},"port":1})", {}, 1);
  const Value wanted =
      *json::parse(R"({"users":[{"name":"ann","password":"***"}],"credentials":"***","port":1})");
  EXPECT_EQ(with_secret_params_masked(params), wanted);
  EXPECT_EQ(masked_for_digest(params), wanted);
  EXPECT_TRUE(masked_for_digest(Value{{"port", 1}}).is_null());
}

TEST(SecretParams, the_value_of_a_pair_is_masked_by_its_name) {
  const Value params = *json::parse(
      R"({"env":[{"name":"DB_PASSWORD","value":"a"},{"Value":"b","Key":"token"},{"name":"PORT","value":"1"}]})");
  const Value wanted = *json::parse(
      R"({"env":[{"name":"DB_PASSWORD","value":"***"},{"Value":"***","Key":"token"},{"name":"PORT","value":"1"}]})");
  EXPECT_EQ(with_secret_params_masked(params), wanted);
  EXPECT_EQ(masked_for_digest(params), wanted);
}

TEST(SecretParams, a_record_that_shows_parameters_is_masked_whatever_their_size) {
  const Value params =
      *json::parse(R"({"a":{"text":")" + std::string(10'000, 'x') + R"(","token":"t"}})", {}, 1);
  EXPECT_EQ(with_secret_params_masked(params)["a"]["token"], Value("***"));
}

}  // namespace
}  // namespace p2p
