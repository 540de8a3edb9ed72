// Hints for names that the contacted node does not know: similar names, or the address of a node that has it.
#pragma once

#include <string>
#include <vector>

#include "cli/invocation.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// Adds similar names as a hint when the error says that the node is unknown; otherwise returns it unchanged.
[[nodiscard]] Error with_node_hint(P2PClient& client, const std::string& name, Error error);

/// The nodes that --node names, without globs.
[[nodiscard]] std::vector<std::string> named_nodes(const Invocation& args);

/// Adds similar names as a hint when the error says that the service is unknown. When other nodes have it, the hint names them.
[[nodiscard]] Error with_service_hint(P2PClient& client, const std::string& name, Error error);

/// " --coord 10.0.0.5:8001", for the first alive node of `nodes` (a list of ids). Empty when the contacted
/// node is among them or none is alive.
[[nodiscard]] std::string coord_option_for(P2PClient& client, const Value& nodes);

}  // namespace p2p
