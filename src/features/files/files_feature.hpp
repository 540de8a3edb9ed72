// The entry point of the feature `files`.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

class Loop;

[[nodiscard]] Installed install_files(NodeContext& node, Loop& loop);

}  // namespace p2p
