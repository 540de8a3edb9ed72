// Which of this machine's addresses others reach, when a node listens on all of them.
#pragma once

#include "base/endpoint.hpp"
#include "base/result.hpp"

namespace p2p {

/// The address from which packets to `remote` leave, without a port. Sends nothing. unavailable when there is no
/// route.
[[nodiscard]] Result<Endpoint> local_address_towards(const Endpoint& remote);

/// Whether an interface of this machine has this address.
[[nodiscard]] bool is_local_address(const Endpoint& address);

/// The address of the default route; without one, the first address that is not on loopback. unavailable when
/// there is none.
[[nodiscard]] Result<Endpoint> default_address(bool v6);

}  // namespace p2p
