// What a round of requests does to a store: their results, and the commit on which those depend.
//
// Threads: any; it blocks if the rows do.
#pragma once

#include <span>

#include "service_store/store_request.hpp"

namespace p2p {

class StoreDatabase;

struct StoreRound {
  /// For the first requests, at least one; the others wait for the next round. They count only after the commit.
  std::vector<Result<Value>> results;
  std::optional<std::string> text{};  ///< of a document; none: unchanged
  /// Each key's last change, or only `clears`. None: unchanged. Its head is the random `new_version` of a request.
  std::optional<StoreCommit> commit{};
};

struct StoreRoom {
  StoreSize others{};              ///< of all other stores
  std::optional<Error> no_puts{};  ///< the result of every request that puts a key
  /// A document has its own limits and way to count bytes, and serves all requests in one round.
  bool is_document = false;
  /// Deleting a key that is absent is a change too, because another replica may still have it.
  bool marks_absent_keys = false;
};

/// Null for a deleted key.
[[nodiscard]] Value stored_value(const StoreRow& row);
/// Changes nothing. It takes requests in their order, until the commit or the responses are full.
[[nodiscard]] Result<StoreRound> plan_store_round(StoreRows& rows, std::span<const StoreRequest> requests,
                                                  const StoreRoom& room);
/// Plans a round and applies it, in one synced transaction.
[[nodiscard]] Result<StoreRound> commit_store_round(StoreDatabase& database,
                                                    std::span<const StoreRequest> requests,
                                                    const StoreRoom& room);

}  // namespace p2p
