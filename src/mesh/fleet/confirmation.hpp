// Asks a node to confirm a change. Gossip may declare a node dead that is only frozen for a few seconds, which ends all requests
// to it. This one is sent again if the node returns in time, so it must be idempotent.
//
// Threads: the main loop. Lifetime: `peers` outlives the request.
#pragma once

#include "fleet/peers.hpp"

namespace p2p {

/// `message.timeout` limits all attempts together. A node that is already dead is not waited for.
void request_confirmation(Peers& peers, const PeerRoute& route, PeerMessage message, NodeDone done);

}  // namespace p2p
