// The parts of a store's conversion that both backends use. It raises the state's format, writes the database, and only then
// replaces the document by the marker. Until that last step the document counts, so a conversion can always start again.
//
// Threads: any, unless noted. The functions with a database or a folder block.
#pragma once

#include "database/store_folder.hpp"
#include "service_store/store_backend.hpp"
#include "service_store/store_replica.hpp"

namespace p2p {

/// Only these convert a store, so that a mistyped `store rm` creates none.
[[nodiscard]] inline bool is_write_of_service(const StoreRequest& request) {
  const bool is_new_key = request.store == key_store && request.verb == StoreRequest::Verb::put;
  return is_new_key || (request.is_write() && !request.node.empty());
}
/// Before a store is saved as a database, or else as a document. The store of keys raises nothing: its rows are of use for only
/// minutes, and must not close the way back to an earlier release.
[[nodiscard]] Result<void> raise_format_for_store(const StateDir& state, std::string_view name,
                                                  bool is_database = true);
/// On the main loop. It reads a small file.
[[nodiscard]] Result<void> check_may_convert_stores(ClusterContext& node);
/// All steps but the marker.
[[nodiscard]] Result<void> write_store_database(StoreFolder& folder, const StateDir& state,
                                                const std::string& name, const StoreReplica& document,
                                                const std::string& head);
[[nodiscard]] std::string store_not_converted(const std::string& name, const Error& error);
/// Tells the writes that a document's limits have refused what keeps the store from being converted.
void explain_document_limits(StoreRound& round, const StoreRequests& requests, const std::string& obstacle);

/// For a store with a marker, whose missing database is damage.
[[nodiscard]] Error converted_store_error(const std::string& name, const Error& error);
/// What replaces a damaged store. It is unrelated to all other replicas, so that none of them is merged into it.
[[nodiscard]] StoreReplica emptied_store();

}  // namespace p2p
