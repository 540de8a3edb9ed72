// What commands that act on many nodes do before they act: they check the selectors, and can print their plan.
#pragma once

#include <string>
#include <vector>

#include "cli/node_session.hpp"

namespace p2p {

/// Checks the selectors against the nodes of the cluster. node_not_found when --node names a node that does not exist.
[[nodiscard]] Result<void> check_selection(const Invocation& args, CliContext& cli, NodeSession& session);

/// For --dry-run: one line for each batch of `size` nodes, such as "batch 1  web-1, web-2".
[[nodiscard]] std::string batch_lines(const std::vector<std::string>& nodes, std::size_t size);

}  // namespace p2p
