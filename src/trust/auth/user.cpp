#include "auth/user.hpp"

#include <algorithm>

#include "base/secrets/digest.hpp"

namespace p2p {

bool is_user_name(std::string_view name) noexcept {
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  return !name.empty() && name.size() <= 64 && is_plain(name.front()) &&
         std::ranges::all_of(
             name, [&](char c) { return is_plain(c) || c == '.' || c == '_' || c == '-' || c == '@'; });
}

bool is_group_name(std::string_view name) noexcept {
  return name.size() <= 64 && name.starts_with(group_prefix) &&
         is_user_name(name.substr(group_prefix.size()));
}

std::string login_key_id(std::string_view public_key) {
  return hex(as_text(sha256(public_key)).substr(0, 6));
}

std::string User::claim_value() const {
  if (sso && !sso->claim_value.empty()) return sso->claim_value;
  return is_group() ? name.substr(group_prefix.size()) : name;
}

Result<void> User::validate() {
  if (role == Role::none) return fail(Errc::invalid_params, "role: expected viewer, operator or admin");
  if (is_group() && !sso) return fail(Errc::invalid_params, "sso: a group needs this member");
  if (sso && sso->own_role == Role::node)
    return fail(Errc::invalid_params, "sso.role: expected a user's role");
  if (is_group())
    for (Rule& rule : rules) rule.group = name;
  return {};
}

}  // namespace p2p
