// Tags: what a node tells all others about itself, encoded in NodeInfo's meta (docs/protocol/gossip.md,
// section 10): 0xFF and a map of texts. Meta without 0xFF is the old format: all of it is the tag `role`.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "gossip/node_info.hpp"

namespace p2p::gossip {

using Tags = std::map<std::string, std::string, std::less<>>;

/// too_large above 512 bytes, the limit of memberlist.
[[nodiscard]] Result<Bytes> encode_tags(const Tags& tags);
[[nodiscard]] Result<Tags> decode_tags(std::string_view meta);

}  // namespace p2p::gossip
