// StoreBackend: where StoreWriter's rounds take effect. There is one for local mode, and one for a cluster.
//
// Threads: the main loop. Callbacks may run inside the call.
#pragma once

#include "feature/feature.hpp"
#include "service_store/store_responses.hpp"
#include "service_store/store_round.hpp"

namespace p2p {

/// Of one store, at least one. A request that empties the store is alone.
using StoreRequests = std::vector<StoreRequest>;

class StoreBackend {
 public:
  /// The round's results count only if it is `committed`. Then the requests without a result, possibly all, wait for the next one.
  using Ended = std::move_only_function<void(StoreRound round, const Result<void>& committed)>;
  using Listed = std::move_only_function<void(Result<StoreList>)>;

  StoreBackend() = default;
  StoreBackend(const StoreBackend&) = delete;
  StoreBackend& operator=(const StoreBackend&) = delete;
  virtual ~StoreBackend() = default;

  [[nodiscard]] virtual Result<void> admit(const StoreRequest& /*request*/) const { return {}; }
  /// Whether the store's next round must wait a moment.
  [[nodiscard]] virtual bool is_busy(const std::string& /*name*/) const { return false; }
  /// One round at a time.
  virtual void run(StoreRequests requests, Ended done) = 0;
  /// Whether the current round only makes its store ready, and will apply no request.
  [[nodiscard]] virtual bool is_preparing() const { return false; }

  /// Call it before a store falls back to its snapshot. False if the store is repaired from another node instead.
  [[nodiscard]] virtual bool prepare_fallback() { return true; }
  /// Call it after each fallback that was prepared, whether or not it has succeeded.
  virtual void end_fallback() {}

  virtual void list(Listed done) = 0;
  /// As last seen by this node.
  [[nodiscard]] virtual StoreList summaries() const = 0;
  virtual void tick() = 0;
  [[nodiscard]] virtual std::vector<FeatureProblem> problems() const = 0;
};

}  // namespace p2p
