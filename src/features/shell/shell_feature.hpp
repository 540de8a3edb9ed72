// The entry point of the feature `shell`.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_shell(NodeContext& node);

}  // namespace p2p
