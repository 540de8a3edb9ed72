// The feature `notify`: tells people about failed work and lasting problems (docs/guide/notifications.md).
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_notify(NodeContext& node, Loop& loop);

}  // namespace p2p
