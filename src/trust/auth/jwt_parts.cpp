#include "auth/jwt_parts.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include "auth/jwt.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "model/token_origin.hpp"

namespace p2p {
namespace {

constexpr json::Limits small_document{.depth = 4, .values = 128, .string = max_token_bytes, .number = 32};
constexpr std::size_t subject_limit = 512, jti_limit = 128, req_limit = 64, scope_limit = 256;

// Members by which a sender could choose the key or the rules, or that we do not support.
constexpr std::array forbidden_members =
    std::to_array<std::string_view>({"jku", "jwk", "x5u", "x5c", "x5t", "x5t#S256", "crit", "zip", "enc",
                                     "b64", "epk", "cty", "iv", "tag", "p2s", "p2c"});

std::unexpected<Error> malformed(std::string_view why) {
  return fail(Errc::unauthenticated, "malformed token: " + std::string(why));
}

/// Members of one object by name. Detects repeated names, which a Value would hide.
class UniqueMembers final : public json::Members {
 public:
  void member(std::string_view key, Value value) override {
    has_duplicate_ = has_duplicate_ || find(key) != nullptr;
    if (const std::size_t slot = slot_of(key); slot < usual_.size())
      usual_[slot] = std::move(value);
    else
      others_.push_back({std::string(key), std::move(value)});
  }
  [[nodiscard]] bool has_duplicate() const noexcept { return has_duplicate_; }
  [[nodiscard]] const Value* find(std::string_view key) const noexcept {
    if (const std::size_t slot = slot_of(key); slot < usual_.size())
      return usual_[slot] ? &*usual_[slot] : nullptr;
    const auto at = std::ranges::find(others_, key, &Member::first);
    return at == others_.end() ? nullptr : &at->second;
  }

 private:
  /// The claims that each of our tokens has need no copy of their name and no search.
  [[nodiscard, gnu::always_inline]] static std::size_t slot_of(std::string_view key) noexcept {
    if (key == "iss") return 0;
    if (key == "aud") return 1;
    if (key == "sub") return 2;
    if (key == "jti") return 3;
    if (key == "iat") return 4;
    if (key == "nbf") return 5;
    if (key == "exp") return 6;
    if (key == "amr") return 7;
    return key == "role" ? 8 : 9;
  }

  std::array<std::optional<Value>, 9> usual_;
  Object others_;
  bool has_duplicate_ = false;
};

Result<void> read_part(std::string_view encoded, std::string_view what, UniqueMembers& members) {
  const auto text = from_base64url(encoded);
  if (!text) return malformed(std::string(what) + " is not base64url");
  if (!json::read_members(*text, members, small_document))
    return malformed(std::string(what) + " is not a JSON object");
  if (members.has_duplicate()) return malformed("a member is repeated in its " + std::string(what));
  return {};
}

/// Reads the claims of one object and keeps the first error.
class ClaimReader {
 public:
  explicit ClaimReader(const UniqueMembers& members) : members_(members) {}

  [[nodiscard]] std::string text(std::string_view key, std::size_t limit = max_token_bytes) {
    const Value* value = required(key);
    if (value == nullptr) return {};
    if (value->is_string() && !value->as_string().empty() && value->as_string().size() <= limit) {
      return value->as_string();
    }
    reject(key);
    return {};
  }

  [[nodiscard]] std::string optional_text(std::string_view key, std::size_t limit) {
    return members_.find(key) == nullptr ? std::string() : text(key, limit);
  }

  [[nodiscard]] double time(std::string_view key) {
    const Value* value = required(key);
    if (value == nullptr) return 0;
    if (value->kind() == Value::Kind::integer || value->kind() == Value::Kind::real)
      return value->as_double();
    reject(key);
    return 0;
  }

  [[nodiscard]] std::vector<std::string> texts(std::string_view key, std::size_t most) {
    const Value* value = members_.find(key);
    if (value == nullptr) return {};
    std::vector<std::string> out;
    // An empty list would mean "the whole role", which cannot be intended.
    bool is_valid = value->is_array() && value->size() != 0 && value->size() <= most;
    for (std::size_t i = 0; is_valid && i < value->size(); ++i) {
      const Value& item = (*value)[i];
      is_valid = item.is_string() && !item.as_string().empty() && item.as_string().size() <= scope_limit;
      if (is_valid) out.push_back(item.as_string());
    }
    if (!is_valid) reject(key);
    return out;
  }

  std::optional<std::uint64_t> optional_count(std::string_view key) {
    const Value* value = members_.find(key);
    if (value == nullptr) return std::nullopt;
    if (value->kind() == Value::Kind::integer && value->as_int() >= 0)
      return static_cast<std::uint64_t>(value->as_int());
    reject(key);
    return std::nullopt;
  }

  void reject(std::string_view key) { set_problem("claim " + std::string(key) + " is invalid"); }
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

 private:
  const Value* required(std::string_view key) {
    const Value* value = members_.find(key);
    if (value == nullptr) set_problem("claim " + std::string(key) + " is missing");
    return value;
  }
  void set_problem(std::string what) {
    if (problem_.empty()) problem_ = std::move(what);
  }

  const UniqueMembers& members_;
  std::string problem_;
};

std::string joined(const std::vector<std::string>& texts) {
  std::string out;
  for (const std::string& text : texts) out.append(out.empty() ? "" : ",").append(text);
  return out;
}

bool no_control(std::string_view text) noexcept {
  return std::ranges::none_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; });
}

}  // namespace

bool is_kid(std::string_view text) noexcept {
  return !text.empty() && text.size() <= 64 && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
  });
}

bool is_subject(std::string_view text) noexcept {
  return !text.empty() && text.size() <= subject_limit && no_control(text);
}

Result<TokenParts> split_token(std::string_view token) {
  if (token.size() > max_token_bytes) return malformed("more than 8192 bytes");
  const std::size_t first = token.find('.');
  const std::size_t second =
      first == std::string_view::npos ? std::string_view::npos : token.find('.', first + 1);
  if (second == std::string_view::npos || token.find('.', second + 1) != std::string_view::npos)
    return malformed("not three parts");
  TokenParts parts{.header = token.substr(0, first),
                   .claims = token.substr(first + 1, second - first - 1),
                   .signature = token.substr(second + 1),
                   .signed_text = token.substr(0, second)};
  if (parts.header.empty() || parts.claims.empty()) return malformed("a part is empty");
  return parts;
}

Result<TokenHeader> read_token_header(std::string_view encoded) {
  UniqueMembers members;
  if (auto read = read_part(encoded, "header", members); !read) return fail(std::move(read.error()));
  for (const std::string_view name : forbidden_members) {
    if (members.find(name) != nullptr)
      return malformed("header member " + std::string(name) + " is not accepted");
  }
  const Value *alg = members.find("alg"), *typ = members.find("typ"), *kid = members.find("kid");
  if (alg == nullptr || !alg->is_string()) return malformed("header without alg");
  if (typ == nullptr || !typ->is_string()) return malformed("header without typ");
  if (kid == nullptr || !kid->is_string()) return malformed("header without kid");
  if (!is_kid(kid->as_string())) return malformed("kid is invalid");
  return TokenHeader{.alg = alg->as_string(), .typ = typ->as_string(), .kid = kid->as_string()};
}

Result<RawClaims> read_token_claims(std::string_view encoded) {
  UniqueMembers members;
  if (auto read = read_part(encoded, "claims", members); !read) return fail(std::move(read.error()));
  ClaimReader reader(members);
  RawClaims claims{.iss = reader.text("iss"),
                   .aud = reader.text("aud"),
                   .sub = reader.text("sub", subject_limit),
                   .jti = reader.text("jti", jti_limit),
                   .role = reader.text("role"),
                   .amr = joined(reader.texts("amr", 8)),
                   .req = reader.optional_text("req", req_limit),
                   .scopes = reader.texts("scopes", 64),
                   .iat = reader.time("iat"),
                   .nbf = reader.time("nbf"),
                   .exp = reader.time("exp"),
                   .epoch = reader.optional_count("epoch"),
                   .via = reader.texts("via", TokenOrigin::max_ancestors),
                   .usr = reader.optional_count("usr"),
                   .login_exp = reader.optional_count("login_exp")};
  if (reader.problem().empty() && !no_control(claims.sub)) reader.reject("sub");
  if (reader.problem().empty() && !no_control(claims.jti)) reader.reject("jti");
  if (!reader.problem().empty()) return malformed(reader.problem());
  return claims;
}

}  // namespace p2p
