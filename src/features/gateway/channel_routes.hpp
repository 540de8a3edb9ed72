// The HTTP routes with which clients open channels, and the request with which nodes pass them on.
#pragma once

#include "gateway/open_channels.hpp"

namespace p2p {

void add_channel_routes(NodeContext& node, OpenChannels& channels);

}  // namespace p2p
