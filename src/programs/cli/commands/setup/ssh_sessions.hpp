// Runs one ssh command for each of many hosts, at a pace that a jump host accepts.
//
// ssh reads its standard input only once it has a session. The position in that file therefore tells whether it is still
// logging in, and proves after a dropped connection that the host has received nothing. Only then is a command repeated.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "cli/cli_context.hpp"
#include "client/p2p_client.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

struct SshSession {
  ChildSpec command;  ///< must do nothing before it has read from its input
  UniqueFd input;     ///< a file, at its beginning
};

struct SshWork {
  std::vector<std::string> hosts;  ///< for messages; the functions get an index into it
  std::function<Result<SshSession>(std::size_t)> prepare;
  /// Called once for each host. An error of `prepare` arrives as `not_started`.
  std::function<void(std::size_t, const ChildResult&)> finish;
};

/// Returns when all hosts are finished. It runs the loop of `client`, and Ctrl-C ends the sessions.
void run_ssh_sessions(const SshWork& work, P2PClient& client, CliContext& cli);

}  // namespace p2p
