#include "access/sso/id_token_signature.hpp"

#include <algorithm>
#include <memory>
#include <mutex>
#include <optional>
#include <ranges>
#include <vector>

#include <cjose/jws.h>
#include <dlfcn.h>

#include "access/sso/oidc_messages.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/trimmed.hpp"

// clang-format off
#define P2P_CJOSE_FUNCTIONS(X) \
  X(jwk_import) X(jwk_release) X(jws_get_plaintext) X(jws_import) X(jws_release) X(jws_verify)
// clang-format on

namespace p2p {
namespace {

constexpr std::size_t max_tried_keys = 16;
constexpr std::size_t min_modulus_bytes = 256, max_modulus_bytes = 1024;

struct Cjose {
#define P2P_DECLARE(name) decltype(&::cjose_##name) name = nullptr;  // NOLINT(bugprone-macro-parentheses)
  P2P_CJOSE_FUNCTIONS(P2P_DECLARE)
#undef P2P_DECLARE
};
constinit Cjose cjose;

Result<void> find_cjose_functions() {
#ifdef P2P_PORTABLE  // linked in
#define P2P_FIND(name) cjose.name = &cjose_##name;
#else
  const auto unusable = [] {
    const std::string reason = ::dlerror();  // NOLINT(concurrency-mt-unsafe): glibc keeps it for each thread
    return fail(Errc::unavailable,
                "single sign-on needs the library cjose, which cannot be loaded (" + reason + ")",
                Value{{"hint", "on every coordinator: sudo apt install libcjose0"}});
  };
  void* const library = ::dlopen("libcjose.so.0", RTLD_NOW);
  if (library == nullptr) return unusable();
#define P2P_FIND(name)                                                                   \
  cjose.name = reinterpret_cast<decltype(cjose.name)>(::dlsym(library, "cjose_" #name)); \
  if (cjose.name == nullptr) return unusable();
#endif
  P2P_CJOSE_FUNCTIONS(P2P_FIND)
#undef P2P_FIND
  return {};
}

/// In either alphabet, with or without padding. cjose aborts the process on some other texts, such as "A=AA".
bool is_safe_base64(std::string_view text) {
  constexpr std::string_view digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_+/";
  while (text.ends_with('=')) text.remove_suffix(1);
  return !text.empty() && text.size() % 4 != 1 && text.find_first_not_of(digits) == std::string_view::npos;
}

bool has_base64_member(const Value& object, std::string_view name) {
  return object[name].is_string() && is_safe_base64(object[name].as_string());
}

/// The public members of `key`, if it may have signed a token with this header.
std::optional<Value> candidate_key(const Value& key, const Value& header) {
  const auto allows = [&key](std::string_view member, const Value& wanted) {
    return key[member].is_null() || key[member] == wanted;
  };
  if (!allows("use", "sig") || !allows("alg", header["alg"])) return std::nullopt;
  if (!header["kid"].is_null() && !allows("kid", header["kid"])) return std::nullopt;
  if (header["alg"] == Value("ES256")) {
    if (key["kty"] != Value("EC") || key["crv"] != Value("P-256") || !has_base64_member(key, "x") ||
        !has_base64_member(key, "y"))
      return std::nullopt;
    return Value{{"kty", "EC"}, {"crv", "P-256"}, {"x", key["x"]}, {"y", key["y"]}};
  }
  if (key["kty"] != Value("RSA") || !has_base64_member(key, "n") || !has_base64_member(key, "e"))
    return std::nullopt;
  std::string modulus = from_base64url(trimmed(key["n"].as_string(), "=")).value_or("");
  modulus.erase(0, modulus.find_first_not_of('\0'));
  if (modulus.size() < min_modulus_bytes || modulus.size() > max_modulus_bytes) return std::nullopt;
  return Value{{"kty", "RSA"}, {"n", key["n"]}, {"e", key["e"]}};
}

/// Nothing unless `key` has signed the token.
std::optional<std::string> payload_signed_by(std::string_view token, const Value& key) {
  for (const auto part : std::views::split(token, '.'))
    if (!is_safe_base64(std::string_view(part))) return std::nullopt;
  const std::string key_text = json::dump(key);
  cjose_err error{};
  const std::unique_ptr<cjose_jwk_t, decltype(cjose.jwk_release)> jwk(
      cjose.jwk_import(key_text.data(), key_text.size(), &error), cjose.jwk_release);
  const std::unique_ptr<cjose_jws_t, decltype(cjose.jws_release)> jws(
      cjose.jws_import(token.data(), token.size(), &error), cjose.jws_release);
  std::uint8_t* bytes = nullptr;
  std::size_t size = 0;
  if (!jwk || !jws || !cjose.jws_verify(jws.get(), jwk.get(), &error) ||
      !cjose.jws_get_plaintext(jws.get(), &bytes, &size, &error))
    return std::nullopt;
  return std::string(reinterpret_cast<const char*>(bytes), size);
}

Result<Value> checked_header(std::string_view token) {
  if (std::ranges::count(token, '.') != 2)
    return refused_token("is not a signed JWT; turn off the encryption of ID tokens at the provider");
  Value header = json::parse(from_base64url(token.substr(0, token.find('.'))).value_or("")).value_or(Value());
  if (header["alg"] != Value("RS256") && header["alg"] != Value("ES256"))
    return refused_token("has the algorithm " + quoted_from_provider(header["alg"]) +
                         "; let the provider sign with RS256 or ES256");
  if (!header["crit"].is_null()) return refused_token("has critical extensions, which are not supported");
  return header;
}

}  // namespace

Result<void> load_cjose() {
  static std::mutex mutex;
  static bool is_loaded = false;
  const std::lock_guard lock(mutex);
  if (is_loaded) return {};
  Result<void> found = find_cjose_functions();
  is_loaded = found.has_value();
  return found;
}

Result<Value> verified_claims(std::string_view token, const Value& key_set) {
  if (auto loaded = load_cjose(); !loaded) return fail(loaded.error());
  const Result<Value> header = checked_header(token);
  if (!header) return header;
  std::vector<Value> keys;
  for (std::size_t i = 0;
       key_set["keys"].is_array() && i < key_set["keys"].size() && keys.size() < max_tried_keys; ++i)
    if (std::optional<Value> key = candidate_key(key_set["keys"][i], *header))
      keys.push_back(*std::move(key));
  if (keys.empty())
    return refused_token(
        "was signed with a key that the provider does not publish, or with an RSA key of less than 2048 "
        "bits");
  for (const Value& key : keys) {
    const std::optional<std::string> payload = payload_signed_by(token, key);
    if (!payload) continue;
    Result<Value> claims = json::parse(*payload);
    if (!claims || !claims->is_object()) return refused_token("does not contain a JSON object");
    return claims;
  }
  return refused_token("has a wrong signature");
}

}  // namespace p2p
