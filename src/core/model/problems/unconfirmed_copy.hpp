// The words by which `status` recognizes a stateful copy that waits for a coordinator.
#pragma once

#include <string_view>

namespace p2p {

inline constexpr std::string_view unconfirmed_copy_reason =
    "no writer has confirmed that its copy is still placed on this node";

}  // namespace p2p
