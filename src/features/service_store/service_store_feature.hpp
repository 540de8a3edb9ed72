// The feature `service_store`: a store with compare-and-set for each service (docs/reference/store.md).
#pragma once

#include "service_store/service_store_context.hpp"

namespace p2p {

class NodeMethods;

/// After `jobs` and `deploy`.
[[nodiscard]] Installed install_service_store(ServiceStoreContext& node, NodeMethods& methods);

}  // namespace p2p
