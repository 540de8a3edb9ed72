#include "pki/enrolment_register.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "base/time/units.hpp"

namespace p2p {
namespace {

constexpr std::int64_t register_format = 1, max_expiry = 9'000'000'000;  // 2255; WallTime ends in 2262
constexpr std::chrono::days kept_after_expiry{1};

std::string hash_of(const Secret& secret) { return hex(as_text(sha256(secret.reveal()))); }

Value row_of(const EnrolmentEntry& token) {
  Value row{{"id", token.id},
            {"purpose", purpose_name(token.purpose)},
            {"uses_left", token.uses_left},
            {"expires", std::chrono::floor<std::chrono::seconds>(token.expires.time_since_epoch()).count()},
            {"secret_sha256", token.secret_hash}};
  if (!token.user.empty()) row.set("user", token.user);
  if (!token.last_use.empty()) row.set("last_use", token.last_use);
  if (token.terms.is_ephemeral) row.set("ephemeral", true);
  if (token.terms.is_for_coordinator) row.set("coordinator", true);
  if (token.terms.is_dial_out) row.set("dial_out", true);
  if (token.terms.forbids_calls) row.set("no_calls", true);
  if (!token.terms.replaces.empty()) row.set("replace", token.terms.replaces);
  if (const auto& labels = token.terms.labels; !labels.empty()) {
    Value pairs = Value::object();
    for (const auto& [key, value] : labels) pairs.set(key, value);
    row.set("labels", std::move(pairs));
  }
  if (!token.issuer.is_null()) row.set("issuer", token.issuer);
  return row;
}

std::optional<EnrolmentToken::Purpose> purpose_of(const Value& name) {
  for (const auto purpose : {EnrolmentToken::Purpose::join, EnrolmentToken::Purpose::claim})
    if (name == Value(purpose_name(purpose))) return purpose;
  return std::nullopt;
}

bool is_integer(const Value& value, std::int64_t most) {
  return value.kind() == Value::Kind::integer && value.as_int() >= 0 && value.as_int() <= most;
}

bool is_hex_text(const Value& value, std::size_t length) {
  return value.is_string() && value.as_string().size() == length &&
         value.as_string().find_first_not_of("0123456789abcdef") == std::string::npos;
}

std::optional<EnrolmentEntry> token_of(const Value& row) {
  const auto purpose = purpose_of(row["purpose"]);
  if (!purpose || !is_hex_text(row["id"], 12) || !is_hex_text(row["secret_sha256"], 64) ||
      !is_integer(row["uses_left"], EnrolmentRegister::max_uses) || !is_integer(row["expires"], max_expiry)) {
    return std::nullopt;
  }
  const Value &user = row["user"], &last_use = row["last_use"], &replaces = row["replace"];
  for (const Value* text : {&user, &last_use, &replaces})
    if (!text->is_null() && !text->is_string()) return std::nullopt;
  JoinTerms terms{row["ephemeral"] == Value(true),
                  replaces.is_string() ? replaces.as_string() : std::string()};
  terms.is_for_coordinator = row["coordinator"] == Value(true);
  terms.is_dial_out = row["dial_out"] == Value(true);
  terms.forbids_calls = row["no_calls"] == Value(true);
  if (const Value& labels = row["labels"]; !labels.is_null()) {
    if (!labels.is_object()) return std::nullopt;
    for (const auto& [key, value] : labels.as_object()) {
      if (!value.is_string()) return std::nullopt;
      terms.labels[key] = value.as_string();
    }
  }
  return EnrolmentEntry{.id = row["id"].as_string(),
                        .purpose = *purpose,
                        .uses_left = static_cast<int>(row["uses_left"].as_int()),
                        .expires = WallTime(std::chrono::seconds(row["expires"].as_int())),
                        .secret_hash = row["secret_sha256"].as_string(),
                        .user = user.is_string() ? user.as_string() : std::string(),
                        .last_use = last_use.is_string() ? last_use.as_string() : std::string(),
                        .terms = std::move(terms),
                        .issuer = row["issuer"]};
}

std::unexpected<Error> damaged_register(std::string_view reason) {
  return fail(Errc::invalid_params,
              fmt::format("list of issued tokens: {}; restore it from a backup, or "
                          "delete it, which invalidates all unused join and claim tokens",
                          reason));
}

std::unexpected<Error> refuse_token(EnrolmentToken::Purpose purpose, const std::string& reason) {
  return fail(Errc::unauthenticated,
              fmt::format("{} token: {}; {}", purpose_name(purpose), reason,
                          purpose == EnrolmentToken::Purpose::join
                              ? "create a new one on the coordinator with p2p_admin token join"
                              : "ask an administrator of the cluster for a new one"));
}

/// "expired 3m ago"
std::string expiry_text(WallTime expired, WallTime now) {
  const auto ago = now - expired;
  const bool is_recent = ago < std::chrono::minutes(1);
  return "expired " +
         duration_text(is_recent ? std::chrono::floor<std::chrono::seconds>(ago)
                                 : std::chrono::floor<std::chrono::minutes>(ago)) +
         " ago";
}

}  // namespace

Result<EnrolmentRegister> EnrolmentRegister::parse(std::string_view json) {
  const auto document = json::parse(json);
  if (!document) return damaged_register("is damaged: " + document.error().message());
  if ((*document)["format"] != Value(register_format)) return damaged_register("has an unknown format");
  const Value& rows = (*document)["tokens"];
  if (!rows.is_array() || rows.size() > max_tokens)
    return damaged_register(
        fmt::format("is damaged: it must contain a list of at most {} tokens", max_tokens));
  EnrolmentRegister made;
  for (const Value& row : rows.as_array()) {
    auto token = token_of(row);
    if (!token) return damaged_register(fmt::format("token {} is damaged", made.tokens_.size() + 1));
    made.tokens_.push_back(*std::move(token));
  }
  return made;
}

std::string EnrolmentRegister::serialise() const {
  Value rows = Value::array();
  for (const EnrolmentEntry& token : tokens_) rows.push_back(row_of(token));
  return json::dump(Value{{"format", register_format}, {"tokens", std::move(rows)}}) + "\n";
}

Result<EnrolmentToken> EnrolmentRegister::issue(Purpose purpose, int uses, std::chrono::seconds lifetime,
                                                std::string ca_key_hash, Random& random, WallTime now,
                                                std::string user, JoinTerms terms, Value issuer) {
  const std::string_view name = purpose_name(purpose);
  if (uses < 1 || uses > max_uses)
    return fail(Errc::invalid_params,
                fmt::format("the {} token was not created: it cannot have {} uses; specify 1 to {}", name,
                            uses, max_uses));
  if (lifetime < std::chrono::seconds(1) || lifetime > max_lifetime) {
    return fail(
        Errc::invalid_params,
        fmt::format("the {} token was not created: it cannot be valid for {} s; specify 1 s to {} days", name,
                    lifetime.count(), max_lifetime.count()));
  }
  make_room(now);
  if (tokens_.size() >= max_tokens) {
    return fail(Errc::conflict,
                fmt::format("the {} token was not created: {} join and claim tokens are still valid, which "
                            "is the limit; list them with `p2p_admin token ls` and revoke some",
                            name, tokens_.size()));
  }
  auto token = EnrolmentToken::make(purpose, std::move(ca_key_hash), random);
  tokens_.push_back({.id = token.id,
                     .purpose = purpose,
                     .uses_left = uses,
                     .expires = std::chrono::floor<std::chrono::seconds>(now) + lifetime,
                     .secret_hash = hash_of(token.secret),
                     .user = std::move(user),
                     .terms = std::move(terms),
                     .issuer = std::move(issuer)});
  return token;
}

Result<std::string> EnrolmentRegister::use(Purpose purpose, std::string_view id, const Secret& secret,
                                           WallTime now, std::string_view for_what) {
  drop_old(now);
  const auto token = std::ranges::find(tokens_, id, &EnrolmentEntry::id);
  const bool is_known = token != tokens_.end() && token->purpose == purpose;
  const std::string hash = hash_of(secret);
  const bool is_equal = equal_in_constant_time(hash, is_known ? token->secret_hash : std::string(64, '-'));
  if (!is_known || !is_equal) return refuse_token(purpose, "unknown");
  if (!for_what.empty() && token->last_use == for_what) return token->user;
  if (token->uses_left == 0) return refuse_token(purpose, "already used");
  if (token->expires <= now) return refuse_token(purpose, expiry_text(token->expires, now));
  --token->uses_left;
  token->last_use = for_what;
  return token->user;
}

void EnrolmentRegister::limit_uses(std::string_view id, int most, bool forgets_last_use) {
  const auto token = std::ranges::find(tokens_, id, &EnrolmentEntry::id);
  if (token == tokens_.end()) return;
  token->uses_left = std::min(token->uses_left, most);
  if (forgets_last_use) token->last_use.clear();
}

const EnrolmentEntry* EnrolmentRegister::find(std::string_view id) const {
  const auto token = std::ranges::find(tokens_, id, &EnrolmentEntry::id);
  return token == tokens_.end() ? nullptr : &*token;
}

bool EnrolmentRegister::remove(std::string_view id) {
  return std::erase_if(tokens_, [id](const EnrolmentEntry& token) { return token.id == id; }) > 0;
}

/// What is over is kept to explain a refusal, but not at the price of a new token.
void EnrolmentRegister::make_room(WallTime now) {
  drop_old(now);
  if (tokens_.size() < max_tokens) return;
  std::erase_if(tokens_,
                [now](const EnrolmentEntry& token) { return token.uses_left == 0 || token.expires <= now; });
}

void EnrolmentRegister::drop_old(WallTime now) {
  std::erase_if(tokens_,
                [now](const EnrolmentEntry& token) { return token.expires + kept_after_expiry <= now; });
}

}  // namespace p2p
