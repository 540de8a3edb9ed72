// LZW as in GIF, memberlist's compression (docs/protocol/gossip.md, section 4.2). Messages are sent
// uncompressed, which all agents accept, so only decoding is needed.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/result.hpp"
#include "gossip/node_info.hpp"

namespace p2p::gossip {

/// too_large above `limit` bytes, before allocating them: 1 KB may expand to megabytes.
[[nodiscard]] Result<Bytes> lzw_decode(std::string_view packed, std::size_t limit);

}  // namespace p2p::gossip
