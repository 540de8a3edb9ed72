// The feature `hubs`: which nodes relay connections for the machines that can only dial out (docs/guide/dial-out.md). The list
// is part of the access table. The feature changes it, makes this node's tunnels follow it, and reports their state.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <utility>

#include "auth/access_table.hpp"
#include "fleet/replicated_table.hpp"
#include "hubs/hubs_context.hpp"
#include "tunnel/tunnels.hpp"

namespace p2p {

struct HubParts {
  Tunnels* tunnels;  ///< null in local mode, where the others are not used
  std::function<AccessTablePtr()> table;
  std::function<std::pair<TlsServerPtr, TlsClientPtr>()> tls;  ///< this node's current certificate
  std::function<void(const std::function<Result<void>(AccessTable&)>& edit, Replication::Confirmed done)>
      change_table;
};

[[nodiscard]] Installed install_hubs(HubsContext& node, HubParts parts);

}  // namespace p2p
