// The protocol level that a node announces. Each release raises it by one; previous_release.hpp has the comparisons.
#pragma once

namespace p2p {

inline constexpr int protocol_level = 18;

}  // namespace p2p
