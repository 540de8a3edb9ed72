// SshProgram: the user's `ssh`, called as scp calls it, so that settings meant for interactive logins have no effect.
#pragma once

#include <string>
#include <vector>

#include "cli/commands/setup/ssh_hosts.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

class SshProgram {
 public:
  /// Asks the program which options it knows. Connects to nothing.
  explicit SshProgram(const Clock& clock);

  /// Runs `line` in the login shell of `host`, with the environment of this process.
  [[nodiscard]] ChildSpec command(const SshHost& host, std::string line) const;

 private:
  [[nodiscard]] ChildResult ask(const std::vector<std::string>& arguments) const;
  [[nodiscard]] std::string route_to(const std::string& destination) const;
  [[nodiscard]] bool is_alias(const SshHost& host) const;

  const Clock& clock_;
  std::vector<std::string> options_;
};

inline constexpr int ssh_failure_status = 255;

/// Whether a server or jump host closed the connection without a reason, as sshd does beyond its MaxStartups. That alone
/// does not prove that the command has not run.
[[nodiscard]] bool was_connection_dropped(const ChildResult& ssh);

}  // namespace p2p
