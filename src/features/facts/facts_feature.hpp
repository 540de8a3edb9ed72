// The entry point of the feature `facts`.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_facts(NodeContext& node);

}  // namespace p2p
