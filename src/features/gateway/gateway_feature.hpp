// The entry point of the feature `gateway`.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_gateway(NodeContext& node);

}  // namespace p2p
