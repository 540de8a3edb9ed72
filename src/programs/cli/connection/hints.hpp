// Hints that need a request to the node: similar names for an unknown node, service or method, and the address to
// connect to instead.
#pragma once

#include <string>
#include <vector>

#include "cli/command_line/invocation.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// Adds similar names as a hint when the error says that the node is unknown; otherwise returns it unchanged.
[[nodiscard]] Error with_node_hint(P2PClient& client, const std::string& name, Error error);
/// "no node NAME" with similar names and the code of `error`; `error` itself if the cluster has that node.
[[nodiscard]] Error as_unknown_node(P2PClient& client, const std::string& name, Error error);

/// The nodes that --node names, without globs.
[[nodiscard]] std::vector<std::string> named_nodes(const Invocation& args);

/// Adds similar names as a hint when the error says that the service is unknown. When other nodes have it, the hint names them.
[[nodiscard]] Error with_service_hint(P2PClient& client, const std::string& name, Error error);

/// " --coord 10.0.0.5:8001", for the first alive node of `nodes` (a list of ids). Empty when the contacted
/// node is among them or none is alive.
[[nodiscard]] std::string coord_option_for(P2PClient& client, const Value& nodes);

/// Adds similar names as a hint when the error says that `method` does not exist; otherwise returns it
/// unchanged.
[[nodiscard]] Error with_method_hint(P2PClient& client, const std::string& method, Error error);

/// service_not_found with similar names when no node has the service.
[[nodiscard]] Result<void> find_service(P2PClient& client, const std::string& service);

/// The address of this connection, if it leads to the coordinator from another machine; else the one that the nodes
/// know. "HOST:PORT" when there is none.
[[nodiscard]] std::string coordinator_address(P2PClient& client);

}  // namespace p2p
