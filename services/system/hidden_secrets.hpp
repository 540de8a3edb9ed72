// Replaces the secrets in a command line by ***, for callers below the admin role. It recognises
//
//   * values of options, variables and headers whose name suggests a secret: --password X, --api-key=X, PGPASSWORD=X,
//     Authorization: Bearer X
//   * the password of a URL: redis://user:X@host
//   * tokens with a well-known beginning, wherever they are: our tokens and API keys, JSON Web Tokens, ghp_X
//   * short options of programs in which they always take a password: mysql -pX, sshpass -p X, curl -u user:X
//
// When in doubt it hides too much. It cannot recognise a secret that is a plain argument.
//
// Threads: any. Limits: the time is linear in the size of the input.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace system_service {

inline constexpr std::string_view hidden_mark = "***";

/// The arguments of a process. One of them may itself be a command line, as after `sh -c`.
[[nodiscard]] std::vector<std::string> hide_secret_arguments(const std::vector<std::string>& arguments);

/// A text whose lines may contain command lines, such as the output of `systemctl status`.
[[nodiscard]] std::string hide_secrets(std::string_view text);

}  // namespace system_service
