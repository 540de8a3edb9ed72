// The tokens are signed here with OpenSSL, and so independently of cjose.
#include "access/sso/id_token_signature.hpp"

#include <memory>

#include <gtest/gtest.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

std::string id_token_head(std::string_view header, std::string_view claims = R"({"sub":"alice"})") {
  return base64url(header) + '.' + base64url(claims);
}

class ProviderKey {
 public:
  static ProviderKey rsa(std::size_t bits) {
    return ProviderKey(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", bits));
  }
  static ProviderKey p256() { return ProviderKey(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")); }

  [[nodiscard]] Value jwk() const {
    if (is_rsa())
      return {{"kty", "RSA"}, {"n", number(OSSL_PKEY_PARAM_RSA_N)}, {"e", number(OSSL_PKEY_PARAM_RSA_E)}};
    return {{"kty", "EC"},
            {"crv", "P-256"},
            {"x", number(OSSL_PKEY_PARAM_EC_PUB_X)},
            {"y", number(OSSL_PKEY_PARAM_EC_PUB_Y)}};
  }
  /// `members` are added to the header.
  [[nodiscard]] std::string token(const std::string& members = "") const {
    return signed_token(id_token_head(header(members)));
  }
  [[nodiscard]] std::string header(const std::string& members = "") const {
    return (is_rsa() ? R"({"alg":"RS256")" : R"({"alg":"ES256")") + members + '}';
  }
  [[nodiscard]] std::string signed_token(const std::string& head) const {
    const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
    std::string signature(1024, '\0');
    std::size_t size = signature.size();
    EXPECT_EQ(EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key_.get()), 1);
    EXPECT_EQ(EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                             reinterpret_cast<const unsigned char*>(head.data()), head.size()),
              1);
    signature.resize(size);
    return head + '.' + base64url(is_rsa() ? signature : without_der(signature));
  }

 private:
  static constexpr int p256_bytes = 32;

  explicit ProviderKey(EVP_PKEY* key) : key_(key, &EVP_PKEY_free) {}
  [[nodiscard]] bool is_rsa() const { return EVP_PKEY_is_a(key_.get(), "RSA") == 1; }

  static std::string bytes_of(const BIGNUM* value, int size) {
    std::string bytes(static_cast<std::size_t>(size), '\0');
    EXPECT_EQ(BN_bn2binpad(value, reinterpret_cast<unsigned char*>(bytes.data()), size), size);
    return bytes;
  }
  [[nodiscard]] std::string number(const char* name) const {
    BIGNUM* value = nullptr;
    EXPECT_EQ(EVP_PKEY_get_bn_param(key_.get(), name, &value), 1);
    const std::unique_ptr<BIGNUM, decltype(&BN_free)> owner(value, &BN_free);
    return base64url(bytes_of(value, is_rsa() ? BN_num_bytes(value) : p256_bytes));
  }
  static std::string without_der(const std::string& der) {
    const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
    const std::unique_ptr<ECDSA_SIG, decltype(&ECDSA_SIG_free)> pair(
        d2i_ECDSA_SIG(nullptr, &bytes, std::ssize(der)), &ECDSA_SIG_free);
    return bytes_of(ECDSA_SIG_get0_r(pair.get()), p256_bytes) +
           bytes_of(ECDSA_SIG_get0_s(pair.get()), p256_bytes);
  }

  std::shared_ptr<EVP_PKEY> key_;
};

/// One key of each algorithm. They are made once, which takes a while.
const std::vector<ProviderKey>& provider_keys() {
  static const std::vector<ProviderKey> keys{ProviderKey::rsa(2048), ProviderKey::p256()};
  return keys;
}

/// The token's `sub`, or the error.
std::string id_token_verdict(std::string_view token,
                             Array keys = {provider_keys()[0].jwk(), provider_keys()[1].jwk()}) {
  const Result<Value> claims = verified_claims(token, {{"keys", std::move(keys)}});
  if (claims) return (*claims)["sub"].as_string();
  EXPECT_EQ(claims.error().code(), Errc::unauthenticated);
  return claims.error().message();
}

TEST(IdTokenSignature, rs256_and_es256_are_accepted) {
  for (const ProviderKey& key : provider_keys()) EXPECT_EQ(id_token_verdict(key.token()), "alice");
}

TEST(IdTokenSignature, changed_claims_and_cut_signatures_are_refused) {
  for (const ProviderKey& key : provider_keys()) {
    const std::string token = key.token(), head = token.substr(0, token.rfind('.'));
    const std::string signature = token.substr(head.size());
    for (const std::string& forged :
         {id_token_head(key.header(), R"({"sub":"eve"})") + signature, head + '.',
          head + signature.substr(0, 41), head + '.' + base64url(std::string(64, '\0'))})
      EXPECT_TRUE(id_token_verdict(forged).ends_with("has a wrong signature")) << forged;
  }
}

TEST(IdTokenSignature, no_other_algorithm_is_accepted) {
  const ProviderKey& rsa = provider_keys()[0];
  for (const char* header : {R"({"alg":"none"})", R"({"alg":"rs256"})", R"({"alg":"RS512"})",
                             R"({"alg":["RS256"]})", R"({"alg":"RS256","alg":"none"})", "{}", "[]", ""})
    for (const std::string& token : {id_token_head(header) + '.', rsa.signed_token(id_token_head(header))})
      EXPECT_TRUE(id_token_verdict(token).contains("has the algorithm")) << header;
}

TEST(IdTokenSignature, a_published_key_is_never_used_as_a_shared_secret) {
  const Value rsa = provider_keys()[0].jwk();
  const std::string secret = rsa.to_json();
  for (const char* header :
       {R"({"alg":"HS256"})", R"({"alg":"RS256","alg":"HS256"})", R"({"alg":"HS256","alg":"RS256"})"}) {
    const std::string head = id_token_head(header);
    EXPECT_NE(id_token_verdict(head + '.' + base64url(as_text(Hmac(secret)(head))),
                               {rsa, Value{{"kty", "oct"}, {"k", base64url(secret)}}}),
              "alice")
        << header;
  }
}

TEST(IdTokenSignature, a_token_cannot_bring_its_own_key) {
  const ProviderKey foreign = ProviderKey::p256();
  EXPECT_TRUE(id_token_verdict(foreign.token(R"(,"jwk":)" + foreign.jwk().to_json()))
                  .ends_with("has a wrong signature"));
}

TEST(IdTokenSignature, a_short_rsa_key_is_refused_also_if_zeros_make_it_look_long) {
  const ProviderKey weak = ProviderKey::rsa(1024);
  EXPECT_TRUE(id_token_verdict(weak.token(), Array{weak.jwk()}).contains("less than 2048 bits"));
  Value padded = weak.jwk();
  padded.set("n", base64url(std::string(128, '\0') + from_base64url(padded["n"].as_string()).value()));
  EXPECT_NE(id_token_verdict(weak.token(), Array{padded}), "alice");
}

TEST(IdTokenSignature, the_key_is_chosen_by_its_id_and_purpose) {
  const ProviderKey& key = provider_keys()[1];
  const std::string token = key.token(R"(,"kid":"new")");
  Array keys(100, ProviderKey::p256().jwk().set("kid", "old"));
  EXPECT_TRUE(id_token_verdict(token, keys).contains("does not publish"));
  keys.push_back(key.jwk().set("kid", "new").set("use", "sig").set("alg", "ES256"));
  EXPECT_EQ(id_token_verdict(token, keys), "alice");
  for (const auto& [member, value] :
       {std::pair("kid", "old"), std::pair("use", "enc"), std::pair("alg", "ES384")})
    EXPECT_TRUE(id_token_verdict(token, Array{key.jwk().set(member, value)}).contains("does not publish"))
        << member;
}

TEST(IdTokenSignature, damaged_keys_do_not_hide_a_good_one) {
  const ProviderKey& key = provider_keys()[1];
  EXPECT_EQ(id_token_verdict(key.token(), {Value(), Value("key"), key.jwk().set("x", "AA"),
                                           key.jwk().set("y", "!"), key.jwk()}),
            "alice");
  EXPECT_FALSE(verified_claims(key.token(), Value()));
}

TEST(IdTokenSignature, misplaced_padding_is_refused_anywhere_in_a_token) {
  for (const ProviderKey& key : provider_keys()) {
    const std::string token = key.token();
    for (std::size_t at = 0; at < token.size(); ++at) {
      EXPECT_NE(id_token_verdict(std::string(token).replace(at, 1, "=")), "alice") << at;
      EXPECT_NE(id_token_verdict(token.substr(0, at) + "=="), "alice") << at;
    }
    EXPECT_EQ(id_token_verdict(token + "=="), "alice");
  }
}

TEST(IdTokenSignature, keys_with_misplaced_padding_do_not_hide_a_good_one) {
  for (const ProviderKey& key : provider_keys())
    for (const char* member : {"n", "e", "x", "y"})
      for (const std::string& text :
           std::vector<std::string>{"A=AB", "A===", "====", "A=" + std::string(41, 'A')})
        EXPECT_EQ(id_token_verdict(key.token(), {key.jwk().set(member, text), key.jwk()}), "alice") << text;
}

TEST(IdTokenSignature, encrypted_tokens_critical_extensions_and_other_payloads_are_refused) {
  const ProviderKey& key = provider_keys()[1];
  EXPECT_TRUE(id_token_verdict("a.b.c.d.e").contains("encryption"));
  EXPECT_TRUE(id_token_verdict(key.token(R"(,"crit":["b64"],"b64":false)")).contains("critical"));
  EXPECT_TRUE(id_token_verdict(key.signed_token(id_token_head(key.header(), "[]"))).contains("JSON object"));
}

}  // namespace
}  // namespace p2p
