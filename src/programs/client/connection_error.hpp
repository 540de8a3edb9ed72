// Says in plain words why there is no connection to a node: above all what a TLS error means for the user.
#pragma once

#include <string>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

/// `cause`: what the connection failed with: "connection refused", "TLS: certificate rejected: ...". `hint`: for a
/// node that does not respond. node_unreachable, or unauthenticated when it belongs to another cluster.
[[nodiscard]] Error connection_error(const std::string& address, const std::string& cause,
                                     const std::string& hint, WallTime now);

}  // namespace p2p
