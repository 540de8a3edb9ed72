// `shell --replay`: fetches the recording of a shell from its node, and plays or saves it.
#pragma once

#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

/// Returns exit_partial when output is missing from the recording.
[[nodiscard]] Result<int> replay_shell(const Invocation& args, CliContext& cli, P2PClient& client,
                                       const std::string& node);

}  // namespace p2p
