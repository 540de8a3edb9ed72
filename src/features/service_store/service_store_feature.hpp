// The feature `service_store`: a store with compare-and-set for each service (docs/reference/store.md).
#pragma once

#include "base/threads/work_queue.hpp"
#include "feature/store_recovery.hpp"
#include "service_store/service_store_context.hpp"

namespace p2p {

class KeyClaims;
class NodeMethods;

/// For the Idempotency-Keys of a cluster, which have a store too.
struct RequestKeyHooks {
  std::function<Result<CallerPtr>(std::string_view token)> authenticate{};
  /// Runs during the installation, except in local mode.
  std::function<void(KeyClaims&)> use_claims{};
};

/// Returns the stores that are full or nearly so, as this node sees them even if it is not the writer.
using StoreSizeReader = std::function<std::vector<FeatureProblem>()>;

/// `database_work` runs all that uses the stores' databases. `use_sizes` runs during the installation.
[[nodiscard]] Result<Providing<StoreRecovery>> install_service_store(
    ServiceStoreContext& node, NodeMethods& methods, std::unique_ptr<WorkQueue> database_work,
    RequestKeyHooks key_hooks = {}, const std::function<void(StoreSizeReader)>& use_sizes = {});

}  // namespace p2p
