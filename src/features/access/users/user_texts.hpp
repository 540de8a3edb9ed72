// Users as the HTTP API shows them, and what a change means for them.
//
// Threads: the main loop.
#pragma once

#include <string>
#include <vector>

#include "access/documents/users.hpp"
#include "auth/access_table.hpp"

namespace p2p {

class AccessControl;

[[nodiscard]] UserList describe_users(const AccessControl& control);

/// For `if_match`; `absent_digest` if there is no such user.
[[nodiscard]] std::string user_digest(const AccessTable& table, std::string_view name);

/// Empty, or one warning that the user has more rules than can apply.
[[nodiscard]] std::vector<std::string> excess_rule_warnings(const AccessTable& table, const User& user);

/// Sets `role`, `ended_work` and `warnings` of `change`, whose `name` and `old_role` may be set.
void describe_consequences(const AccessTable& before, const AccessTable& after, bool has_provider,
                           AccessChange& change);

/// The users, keys, devices and rules of others that `user` has created, also through API keys.
[[nodiscard]] std::vector<LeftBehind> access_left_by(const AccessTable& table, const std::string& user,
                                                     WallTime now);
/// Empty, or one warning about the API keys whose creators are unknown, and which `user` may have created.
[[nodiscard]] std::vector<std::string> unattributed_key_warnings(const AccessTable& table,
                                                                 const std::string& user, WallTime now);

/// Whether an administrator has a device, or has used single sign-on.
[[nodiscard]] bool can_administrator_log_in(const AccessTable& table, bool has_provider);
inline constexpr const char* no_administrator_warning =
    "no remaining administrator can log in; to invite one, run on the coordinator's machine: sudo p2p_admin "
    "user add NAME --role admin";

}  // namespace p2p
