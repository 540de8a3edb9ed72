// dial_member: opens a connection to a member through the first hub that can provide one. The next hub is asked as soon as
// one refuses or is slow, so a hub that has silently vanished costs a fraction of a second.
//
// Threads: the loop's.
#pragma once

#include <string>
#include <vector>

#include "cluster/cluster_view.hpp"
#include "net/sockets/connect.hpp"
#include "tunnel/tunnel.hpp"

namespace p2p {

struct HubRoute {
  std::string hub;
  TunnelPtr tunnel;
};

/// `tries_address`: the member's own address comes first. `done` may run inside this call.
void dial_member(Loop& loop, const ClusterMember& member, std::vector<HubRoute> routes, bool tries_address,
                 SocketKind kind, DialCallback done);

}  // namespace p2p
