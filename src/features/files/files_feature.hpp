// The entry point of the feature `files`.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_files(NodeContext& node);

}  // namespace p2p
