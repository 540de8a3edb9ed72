// The warning of `status` that a node in a unit of the package would not start at the next boot.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

/// Whether this process belongs to p2p-admin@ROLE.service.
[[nodiscard]] bool runs_in_packaged_unit(const std::string& role);

[[nodiscard]] Installed install_boot_warning(NodeContext& node);

}  // namespace p2p
