// What `services` shows to people about the copies of services on all nodes.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "cli/output/table.hpp"

namespace p2p {

/// Like `service_list`, for a document that has passed through `add_service_totals`.
[[nodiscard]] const ListLayout& service_totals_list();

/// Puts the health and the counts from GET /cluster/services into the response of GET /services. Sorts it by name, unless `is_sorted`.
void add_service_totals(Value& list, const Result<Value>& totals, bool is_sorted);

/// The response of GET /cluster/services/{name}: the recent log lines, and a table of the copies.
[[nodiscard]] std::string service_copies_text(Value service, const TableStyle& style);

/// A line, preceded by a line feed, for each reason why the `nodes` of such a response have not reported everything.
[[nodiscard]] std::string unreported_nodes_text(const Value& accounts);

/// For the details of a deployed service in a table: makes `version` the hash that `deploy` prints.
void name_details_by_package(Value& details);

}  // namespace p2p
