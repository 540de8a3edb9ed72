#include "service_store/store_conversion.hpp"

#include <fmt/format.h>

#include "fleet/format_permit.hpp"
#include "service_store/database_lineage.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {

Result<void> check_may_convert_stores(ClusterContext& node) {
  return check_format_5(node.leadership, node.state);
}

Result<void> raise_format_for_store(const StateDir& state, std::string_view name, bool is_database) {
  if (name == key_store) return {};
  return is_database ? raise_format_for_databases(state) : raise_format_for_copies(state);
}

Result<void> write_store_database(StoreFolder& folder, const StateDir& state, const std::string& name,
                                  const StoreReplica& document, const std::string& head) {
  std::optional<std::vector<StoreRow>> rows = rows_of_store_document(document.text);
  if (!rows) return fail(damaged_store(name));
  Result<StoreDatabase> database = StoreDatabase::in_memory();
  if (!database) return fail(database.error());
  Result<void> ready = database->apply({.number = 1, .head = head, .clears = true, .rows = *std::move(rows)});
  if (ready) ready = inherit_store_lineage(*database, document);
  if (ready) ready = raise_format_for_store(state, name);
  return ready ? folder.replace(name, *database) : ready;
}

std::string store_not_converted(const std::string& name, const Error& error) {
  return fmt::format("the store of {} cannot be converted to a database: {}", name, error.message());
}

void explain_document_limits(StoreRound& round, const StoreRequests& requests, const std::string& obstacle) {
  for (std::size_t i = 0; i < round.results.size(); ++i) {
    Result<Value>& result = round.results[i];
    if (result || !requests[i].is_write() || result.error().code() != Errc::invalid_params) continue;
    result =
        fail(Errc::invalid_params,
             fmt::format("{}. A converted store holds 32 MiB, but {}", result.error().message(), obstacle),
             result.error().detail());
  }
}

Error converted_store_error(const std::string& name, const Error& error) {
  const bool is_missing = error.code() == Errc::not_found;
  if (!is_missing && !is_store_damage(error)) return error;
  return {Errc::unavailable,
          fmt::format("the store of {0} ({1} in the state directory) is damaged: {2}; restore a backup, or "
                      "empty it with `p2p_admin store rm {0}`",
                      name, store_database_file(name), is_missing ? "the file is missing" : error.message()),
          damaged_store(name).detail()};
}

StoreReplica emptied_store() { return StoreReplica(truncated_store).with_text(empty_store); }

}  // namespace p2p
