#include "client/own_token.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {

Value unverified_claims(std::string_view token) {
  const std::size_t first = token.find('.'), last = token.rfind('.');
  if (first == last) return {};
  const std::optional<std::string> text = from_base64url(token.substr(first + 1, last - first - 1));
  return text ? json::parse(*text).value_or(Value()) : Value();
}

bool is_below_admin(std::string_view token) {
  const Value claims = unverified_claims(token);
  return claims["role"].is_string() && claims["role"] != Value("admin");
}

bool have_same_role(std::string_view token, std::string_view other) {
  const Value first = unverified_claims(token), second = unverified_claims(other);
  return first["role"] == second["role"];
}

std::optional<WallTime> login_end_of(std::string_view token) {
  constexpr std::int64_t latest = 9'000'000'000;  // WallTime holds little more
  const Value claims = unverified_claims(token);
  if (claims["login_exp"].kind() != Value::Kind::integer) return std::nullopt;
  return WallTime(std::chrono::seconds(std::clamp<std::int64_t>(claims["login_exp"].as_int(), 0, latest)));
}

bool is_ended_login(const Error& error) {
  return error.code() == Errc::unauthenticated && error.detail()["reason"] == Value("login_expired");
}

Error with_login_address(Error error, std::string_view address) {
  constexpr std::string_view placeholder = "HOST:PORT";
  if (!is_ended_login(error) || !error.detail()["hint"].is_string()) return error;
  std::string hint = error.detail()["hint"].as_string();
  if (const std::size_t at = hint.find(placeholder); at != std::string::npos)
    hint.replace(at, placeholder.size(), address);
  error.with("hint", hint);
  return error;
}

std::optional<Error> find_ended_login(const ChannelAccess& access) {
  if (!access.fetch_token || !login_end_of(access.token)) return std::nullopt;
  const Result<std::string> token = access.fetch_token();
  if (token || !is_ended_login(token.error())) return std::nullopt;
  return token.error();
}

}  // namespace p2p
