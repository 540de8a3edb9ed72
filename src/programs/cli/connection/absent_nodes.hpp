// Tells a machine that is off from a name that no machine has, where the response to a command does not.
#pragma once

#include <string>
#include <vector>

#include "cli/cli_context.hpp"
#include "client/p2p_client.hpp"
#include "model/node_row.hpp"

namespace p2p {

enum class Absent { unknown, off, both };

/// The rows of /cluster/nodes; none when they cannot be read.
[[nodiscard]] NodeRows readable_node_rows(P2PClient& client);

/// "db-1 is off (left)" and "there is no node db-9", for those `names` of --node that are neither patterns nor exclusions.
[[nodiscard]] std::vector<std::string> absent_node_texts(const std::vector<std::string>& names,
                                                         const NodeRows& rows, Absent kind);
/// Prints them as warnings. It sends a request only if there is such a name.
void warn_of_absent_nodes(CliContext& cli, P2PClient& client, const std::vector<std::string>& names,
                          Absent kind);

/// The `outcome` of a node's row in a response, for people: `unknown` instead of `unreachable` if there is no such node.
[[nodiscard]] std::string shown_outcome(const Value& row);
/// The same, and `off` instead of `dead`, for lines without the row's message.
[[nodiscard]] std::string absence_word(const Value& row);

}  // namespace p2p
