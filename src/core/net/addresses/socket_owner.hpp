// socket_owner: the user whose process has the other end of a local TCP connection, as the kernel knows it.
// Used to recognise local clients without a token; auth decides what follows from it.
//
// Only a connected socket that a process still has open has an owner here: for a closed one the kernel
// reports root, which must not be trusted.
//
// Threads: any. Takes microseconds with netlink, longer when it reads /proc.
#pragma once

#include <sys/types.h>

#include "base/endpoint.hpp"
#include "base/result.hpp"

namespace p2p {

/// The user of the client's end. `client` and `server` are the two addresses as the server sees them.
/// not_found when there is no such socket on this machine.
[[nodiscard]] Result<uid_t> socket_owner(const Endpoint& client, const Endpoint& server);

/// The two implementations; the second is for kernels without NETLINK_SOCK_DIAG.
[[nodiscard]] Result<uid_t> socket_owner_by_netlink(const Endpoint& client, const Endpoint& server);
[[nodiscard]] Result<uid_t> socket_owner_by_proc(const Endpoint& client, const Endpoint& server);

}  // namespace p2p
