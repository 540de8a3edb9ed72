// Prints the result of a change on several nodes: a row for each node or, for a change that all nodes must learn of, such
// as a revocation, how many have confirmed it and which were unreachable.
#pragma once

#include <functional>
#include <string>

#include "cli/cli_context.hpp"

namespace p2p {

/// "; confirmed by 3 other nodes; unreachable: web7 (it gets the change when it reconnects)"; empty without other nodes.
[[nodiscard]] std::string confirmation_text(const Value& response);

/// Prints the response, or `what` and the confirmations. Returns 0, or 7 when a node was out of reach.
[[nodiscard]] int report_change(CliContext& cli, const Value& response, const std::string& what);

/// `response` is that of a broadcast; `text` formats the result of one node as a line. Returns 0, 7 when a
/// node failed, or 8 when no node matched.
int print_node_rows(CliContext& cli, const Value& response,
                    const std::function<std::string(const Value& result)>& text);

}  // namespace p2p
