// Finds the node that the argument NODE of a command names.
#pragma once

#include <string>

#include "cli/command_line/invocation.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// The id of the node with this id or host name. An error when there are none or several, or when the machine is off.
[[nodiscard]] Result<std::string> one_live_node(P2PClient& client, const std::string& name);

/// An optional --node that names one machine.
[[nodiscard]] constexpr Option one_node_option(std::string_view purpose) {
  // Repeatable, so that a second name is noticed.
  return {.names = "--node",
          .value = "NODE",
          .purpose = purpose,
          .value_kind = ValueKind::node,
          .repeatable = true};
}
/// The node that this option names, as above.
[[nodiscard]] Result<std::string> one_live_node(const Invocation& args, P2PClient& client);

}  // namespace p2p
