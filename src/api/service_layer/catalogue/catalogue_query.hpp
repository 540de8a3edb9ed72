// CatalogueQuery: the query parameters of GET /services and GET /methods: paging, service names, states, and
// on which nodes.
//
// Threads: the main loop.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "bridge/catalogue_view.hpp"
#include "registry/method_registry.hpp"
#include "service_layer/lists/list_query.hpp"

namespace p2p {

struct ApiContext;

/// `status=` filters services by service states (running, failed, ...) and nodes by node states (alive, ...).
struct CatalogueQuery {
  ListQuery list;
  bool includes_self = false;  ///< whether this node passes the node filters
  std::vector<std::string> names, status;
  /// ids of the nodes that pass the filters; none: all nodes
  std::optional<std::set<std::string, std::less<>>> nodes{};
  const ListQuery::Keys* chosen = nullptr;  ///< the rows to build; null: all

  /// Whether the row with this key, which passes the filters, is to be built.
  [[nodiscard]] bool is_chosen(std::string_view key) const {
    return chosen == nullptr || chosen->contains(key);
  }

  [[nodiscard]] bool matches(const ServiceEntry& service) const {
    return includes_self && matches(service.name, service.status);
  }
  [[nodiscard]] bool matches(std::string_view name, ServiceStatus state) const;
  /// Those of `all` that pass the node filters.
  [[nodiscard]] CatalogueView::Nodes filter_nodes(const CatalogueView::Nodes& all) const;
  /// Whether one of them is another node than this and passes the node filters.
  [[nodiscard]] bool has_remote_node(const CatalogueView::Nodes& all) const;
};

/// invalid_request for a parameter that is not valid.
[[nodiscard]] Result<CatalogueQuery> read_catalogue_query(ApiContext& api, const Query& query,
                                                          const ListShape& shape);

}  // namespace p2p
