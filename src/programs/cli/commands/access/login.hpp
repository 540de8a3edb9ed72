// The steps that both ways to log in share: with a claim token (login.cpp), and by single sign-on (login_sso.cpp).
#pragma once

#include <functional>
#include <string>

#include "cli/command_line/invocation.hpp"
#include "cli/connection/contexts.hpp"

namespace p2p {

/// Of `login` and `context`.
inline constexpr Option protected_option{
    .names = "--protected",
    .purpose = "ask for confirmation before changes that are made through this context"};
[[nodiscard]] std::string protection_notice(const std::string& context);

/// The address to log in at, after checking it against --context, and that a login can be saved.
[[nodiscard]] Result<std::string> prepare_login(const Invocation& args, CliContext& cli,
                                                const Contexts& contexts);

/// Replaces the context's login with the one that `write` saves, and makes the context current. `write` returns the path
/// of the CA's certificate.
[[nodiscard]] Result<void> replace_login(CliContext& cli, const std::string& name, const std::string& address,
                                         const std::function<Result<std::string>()>& write);

/// Protects the context if --protected is given, says that the login is saved, and runs `whoami` with it.
[[nodiscard]] Result<int> report_login(const Invocation& args, CliContext& cli, const std::string& name,
                                       const std::string& user, const std::string& role);

[[nodiscard]] Result<int> log_in_by_sso(const Invocation& args, CliContext& cli);

}  // namespace p2p
