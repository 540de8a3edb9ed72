#include "audit/secret_params.hpp"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "model/differences.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_searched_text = 4096;

/// The words of a name in lower case, which are taken from the end. Digits and punctuation only separate them.
class NameWords {
 public:
  explicit NameWords(std::string_view name) {
    const auto is_upper = [&](std::size_t at) { return name[at] >= 'A' && name[at] <= 'Z'; };
    const auto is_lower = [&](std::size_t at) {
      return at < name.size() && name[at] >= 'a' && name[at] <= 'z';
    };
    for (std::size_t at = 0; at < name.size(); ++at) {
      if (!is_upper(at) && !is_lower(at)) continue;
      // A word begins at the K of "apiKey" and of "APIKey".
      const bool continues = at > 0 && (is_lower(at) ? is_lower(at - 1) || is_upper(at - 1)
                                                     : is_upper(at - 1) && !is_lower(at + 1));
      if (!continues && !text_.empty()) text_ += ' ';
      text_ += lower_case(name[at]);
    }
    end_ = text_.size();
  }

  /// Empty after the first word.
  std::string_view take_last() {
    const std::string_view rest(text_.data(), end_);
    const std::size_t space = rest.rfind(' ');
    end_ = space == std::string_view::npos ? 0 : space;
    return space == std::string_view::npos ? rest : rest.substr(space + 1);
  }

 private:
  std::string text_;
  std::size_t end_ = 0;
};

bool is_among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

/// As in `token_value` and `api_key_b64`, which are still the secret.
bool names_a_form(std::string_view word) {
  return is_among(word, {"value", "b", "base", "hex", "pem", "json", "data", "string", "str", "hash",
                         "header", "code", "new", "old", "confirm", "confirmation"});
}

/// As in `password_file` and `secret_name`, which are only about a secret.
bool names_a_property(std::string_view word) {
  return is_among(word, {"id",       "ids",       "name",  "names",   "file",    "path", "dir",    "url",
                         "ref",      "arn",       "type",  "version", "length",  "len",  "count",  "policy",
                         "age",      "days",      "ttl",   "expiry",  "expires", "at",   "prompt", "attempts",
                         "strength", "algorithm", "field", "label",   "email"});
}

/// These make a secret wherever they stand, also at the end of a word such as `PGPASSWORD`.
bool names_a_password(std::string_view word) {
  if (word.ends_with('s')) word.remove_suffix(1);
  return word.ends_with("password") || word.ends_with("passwd") || word.ends_with("passphrase") ||
         word.ends_with("secret");
}

/// Most keys are not secret: `key`, `cache_key`, `public_key`.
bool is_secret_kind_of_key(std::string_view kind) {
  return is_among(kind,
                  {"api",        "private", "priv",    "secret",   "access",      "signing", "encryption",
                   "decryption", "master",  "license", "licence",  "ssh",         "tls",     "ssl",
                   "auth",       "session", "client",  "account",  "app",         "shared",  "preshared",
                   "hmac",       "aes",     "jwt",     "recovery", "subscription"});
}

/// Most tokens are secret, but these mark a position or a request.
bool is_harmless_kind_of_token(std::string_view kind) {
  return is_among(kind, {"page", "next", "continuation", "pagination", "cursor", "sync", "progress",
                         "idempotency", "fencing", "cancellation", "stop"});
}

/// In a pair such as {"name": "DB_PASSWORD", "value": "x"}, another member says what the value is.
bool is_secret_member(const Value& object, const Member& member) {
  if (is_secret_param(member.first, member.second)) return true;
  if (!is_among(member.first, {"value", "Value"})) return false;
  return std::ranges::any_of(object.as_object(), [&](const Member& label) {
    return is_among(label.first, {"name", "Name", "key", "Key"}) && label.second.is_string() &&
           is_secret_param(label.second.as_string(), member.second);
  });
}

bool has_secret_params(const Value& value) {
  if (json::kept_text(value).size() > max_searched_text) return false;
  if (value.is_array()) return std::ranges::any_of(value.as_array(), has_secret_params);
  return value.is_object() && std::ranges::any_of(value.as_object(), [&](const Member& member) {
           return is_secret_member(value, member) || has_secret_params(member.second);
         });
}

Value masked_params(const Value& value, std::size_t max_text) {
  if (json::kept_text(value).size() > max_text || (!value.is_array() && !value.is_object())) return value;
  if (value.is_array()) {
    Array items;
    items.reserve(value.size());
    for (const Value& item : value.as_array()) items.push_back(masked_params(item, max_text));
    return items;
  }
  Object members;
  members.reserve(value.size());
  for (const Member& member : value.as_object())
    members.emplace_back(member.first, is_secret_member(value, member)
                                           ? Value("***")
                                           : masked_params(member.second, max_text));
  return members;
}

}  // namespace

bool is_secret_param(std::string_view name, const Value& value) {
  if (value.is_null() || value.kind() == Value::Kind::boolean || name == "PWD") return false;
  if (value.is_string() && value.as_string() == Differences::masked) return false;
  NameWords words(name);
  std::string_view last = words.take_last();
  while (names_a_form(last)) last = words.take_last();
  if (names_a_property(last)) return false;
  const std::string_view before = words.take_last();
  if (names_a_password(last) || names_a_password(before)) return true;
  for (std::string_view word = words.take_last(); !word.empty(); word = words.take_last())
    if (names_a_password(word)) return true;
  if (is_among(last, {"passcode", "pincode", "otp", "totp", "cvv", "cvc"})) return true;

  // As a number, the others are a count or the like: `max_tokens`, `pass`, the `pin` of a circuit board.
  if (value.kind() == Value::Kind::integer || value.kind() == Value::Kind::real) return false;
  if (is_among(last, {"pass", "pwd", "pw", "pin", "psk", "jwt", "bearer", "auth", "authorization", "creds"}))
    return true;
  if (last.ends_with('s')) last.remove_suffix(1);
  if (last == "credential" || last == "cookie") return true;
  const auto kind_before = [&](std::string_view noun) {
    return last == noun ? before : last.substr(0, last.size() - noun.size());
  };
  if (last.ends_with("token")) return !is_harmless_kind_of_token(kind_before("token"));
  return last.ends_with("key") && is_secret_kind_of_key(kind_before("key"));
}

Value with_secret_params_masked(const Value& params) { return masked_params(params, SIZE_MAX); }

Value masked_for_digest(const Value& params) {
  return has_secret_params(params) ? masked_params(params, max_searched_text) : Value();
}

}  // namespace p2p
