// The node's id, stored in nodes/<port>/node_id so that it is the same after a restart.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// [a-z0-9][a-z0-9._-]{0,62}, except for words with a special meaning where a node can be selected.
[[nodiscard]] bool is_node_id(std::string_view text) noexcept;

/// The folder of the node at `port`, relative to the state directory: "nodes/8001".
[[nodiscard]] std::string node_folder(std::uint16_t port);
/// The Unix socket of its HTTP API, also relative: "nodes/8001/run/api.sock". In any folder but `run`, a socket
/// that a killed node has left would keep release 1.0.0 from starting.
[[nodiscard]] std::string api_socket(std::uint16_t port);

struct ResolvedNodeId {
  std::string id;
  std::string previous;  ///< what was stored before; equal to `id` when nothing new was written
};

/// `configured`, else the id stored at an earlier start, else `<role>-<port>`; stores it. A stored default of
/// another role is ignored. invalid_params when `configured` is not a valid id.
[[nodiscard]] Result<ResolvedNodeId> resolve_node_id(const StateDir& state, std::uint16_t port,
                                                     std::string_view configured, std::string_view role);

/// The cluster has rejected the id: restores the previous one, or the default, for the next start.
[[nodiscard]] Result<void> restore_node_id(const StateDir& state, std::uint16_t port,
                                           const ResolvedNodeId& resolved, std::string_view role);

}  // namespace p2p
