// The entry point of the feature `history`.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_history(NodeContext& node);

}  // namespace p2p
