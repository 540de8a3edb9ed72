// deploy ls: all deployments, or one with its recent deployments.
#pragma once

#include "cli/cli_context.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

[[nodiscard]] Result<int> list_deployments(const Invocation& args, CliContext& cli, NodeSession& session);

}  // namespace p2p
