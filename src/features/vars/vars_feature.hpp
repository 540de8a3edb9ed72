// The feature `vars`: variables and secrets for services and jobs (docs/guide/variables.md).
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_vars(NodeContext& node);

}  // namespace p2p
