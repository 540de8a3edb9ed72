// Finds the node that the argument NODE of a command names.
#pragma once

#include <string>

#include "client/p2p_client.hpp"

namespace p2p {

/// The id of the node with this id or host name. An error when there are none or several, or when the machine is off.
[[nodiscard]] Result<std::string> one_live_node(P2PClient& client, const std::string& name);

}  // namespace p2p
