// The warning of `status` that a node in a unit of the package would not start at the next boot.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_boot_warning(NodeContext& node);

}  // namespace p2p
