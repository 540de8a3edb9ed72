// Rows of GET /services and GET /methods for what other nodes offer.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "bridge/catalogue_view.hpp"
#include "service_layer/catalogue/catalogue_query.hpp"

namespace p2p {

/// Sorted by name.
using Rows = std::map<std::string, Value, std::less<>>;
[[nodiscard]] Value as_array(Rows rows);

/// Add the keys of the rows that the functions below add.
void add_remote_paths(ListQuery::Keys& paths, const CatalogueView& view, const CatalogueQuery& query);
void add_remote_names(ListQuery::Keys& services, const CatalogueView& view, const CatalogueQuery& query);
/// Add what other nodes offer and `wanted` selects.
void add_remote_methods(Rows& rows, const CatalogueView& view, const CatalogueQuery& query);
void add_remote_services(Rows& rows, const CatalogueView& view, const CatalogueQuery& query);

/// The row of a method, without nodes.
[[nodiscard]] Value offered_row(const OfferedMethod& method);
/// Adds the nodes that make these offers and that `wanted` selects (null: all), and the number of variants
/// when nodes offer different versions of the method.
void add_offers(Value& row, const std::vector<CatalogueView::Offer<OfferedMethod>>& offers,
                const CatalogueQuery* query);
/// The row with all nodes that offer the method, and its schemas.
[[nodiscard]] Value offered_document(const CatalogueView& view, const OfferedMethod& method);
/// Whether there is a node other than this one.
[[nodiscard]] bool has_remote_node(const CatalogueView::Nodes& nodes);

}  // namespace p2p
