// LoginUser: an account of this machine, with the environment that its commands get. Threads: one.
#pragma once

#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.hpp"
#include "channel/account_limits.hpp"

namespace p2p {

struct LoginUser {
  std::string name, home, shell;
  uid_t uid = 0;
  gid_t gid = 0;
  /// NAME=VALUE, as after a login with ssh: HOME, USER, LOGNAME, SHELL and PATH, and the assignments in /etc/environment
  /// and in the locale settings of the system.
  std::vector<std::string> environment;
  ResourceLimits limits{};  ///< for its commands; see apply_limits
};

/// Whether `name` can be the name of an account. It says nothing about whether there is one.
[[nodiscard]] bool is_account_name(std::string_view name);

/// Makes this process run as the account `name`, with its groups, for good. That needs root. An empty name changes
/// nothing, and gives the current account. invalid_params when there is no such account. `is_login` adds the account's
/// limits and its systemd instance.
[[nodiscard]] Result<LoginUser> become_user(const std::string& name, bool is_login);

/// Applies the lines NAME=VALUE of a file such as /etc/environment to `environment`.
void apply_assignments(std::string_view text, std::vector<std::string>& environment);

}  // namespace p2p
