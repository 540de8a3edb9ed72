// The feature `service_store`: a store with compare-and-set for each service (docs/reference/store.md).
#pragma once

#include "base/threads/work_queue.hpp"
#include "service_store/service_store_context.hpp"

namespace p2p {

class NodeMethods;

/// `database_work` runs all that uses the stores' databases.
[[nodiscard]] Installed install_service_store(ServiceStoreContext& node, NodeMethods& methods,
                                              std::unique_ptr<WorkQueue> database_work);

}  // namespace p2p
