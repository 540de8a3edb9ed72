// The feature `service_store`: a small store with compare-and-set for each service (docs/reference/store.md).
#pragma once

#include "feature/feature.hpp"

namespace p2p {

/// After `jobs` and `deploy`.
[[nodiscard]] Installed install_service_store(NodeContext& node);

}  // namespace p2p
