// Confirmation prompts: a command that changes something on a protected context, or that is risky anywhere,
// asks the user first. Without a terminal it fails instead of asking. Each question begins with the cluster's title.
#pragma once

#include "cli/connection/node_session.hpp"

namespace p2p {

/// Succeeds when the context is not protected, --yes was given or the user confirms. `what`: "system.ping",
/// "service reload hello". invalid_params without a terminal, cancelled when the user declines.
[[nodiscard]] Result<void> confirm(const Invocation& args, CliContext& cli, const NodeSession& session,
                                   const std::string& what);

/// Lists the nodes and asks on any context, protected or not. `what`: "agent.restart".
[[nodiscard]] Result<void> confirm_nodes(const Invocation& args, CliContext& cli, const NodeSession& session,
                                         const std::string& what, const std::vector<std::string>& nodes);

/// Asks on any context, giving the reason. `why`: "shop.order may not be idempotent".
[[nodiscard]] Result<void> confirm_risk(const Invocation& args, CliContext& cli, P2PClient& client,
                                        const std::string& why);

}  // namespace p2p
