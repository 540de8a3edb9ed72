// Which calls of a service go to its own node (bridge/node_methods.hpp). For all others, `_node` is an unknown service.
#pragma once

#include <p2p/detail/runtime.hpp>

namespace p2p {

[[nodiscard]] inline bool is_node_call(const detail::PendingCall& call) noexcept {
  return call.service == "_node" && call.target.empty() && call.broadcast_options == nullptr &&
         !call.wants_items;
}

}  // namespace p2p
