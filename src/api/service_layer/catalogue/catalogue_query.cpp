#include "service_layer/catalogue/catalogue_query.hpp"

#include <algorithm>

#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {
namespace {

constexpr std::string_view service_states[] = {"starting", "running", "stopping", "stopped",
                                               "error",    "failed",  "pending"};

}  // namespace

bool CatalogueQuery::matches(std::string_view name, ServiceStatus state) const {
  const auto fits = [&](const std::string& glob) { return matches_glob(glob, std::string(name)); };
  const auto is = [&](const std::string& word) { return word == status_name(state); };
  return (names.empty() || std::ranges::any_of(names, fits)) &&
         (status.empty() || std::ranges::any_of(status, is));
}

CatalogueView::Nodes CatalogueQuery::filter_nodes(const CatalogueView::Nodes& all) const {
  CatalogueView::Nodes matching;
  for (const CatalogueView::Node* node : all)
    if (!nodes || nodes->contains(node->id)) matching.push_back(node);
  return matching;
}

bool CatalogueQuery::has_remote_node(const CatalogueView::Nodes& all) const {
  return std::ranges::any_of(all, [&](const CatalogueView::Node* node) {
    return !node->self && (!nodes || nodes->contains(node->id));
  });
}

Result<CatalogueQuery> read_catalogue_query(ApiContext& api, const Query& query, const ListShape& shape) {
  Result<ListQuery> list = ListQuery::read(query, shape);
  if (!list) return fail(list.error());
  CatalogueQuery result{*std::move(list), false, query.all("service"), {}};
  std::vector<std::string> of_nodes;
  for (std::string& word : query.all("status")) {
    const bool of_service = std::ranges::find(service_states, word) != std::ranges::end(service_states);
    if (!of_service && !NodeFilter::is_status(word))
      return fail(Errc::invalid_request,
                  "status: unknown value " + word.substr(0, 64) +
                      "; use a service state (starting, running, stopping, stopped, error, failed, pending) "
                      "or a node status or state (alive, suspected, dead, left, draining, degraded)");
    (of_service ? result.status : of_nodes).push_back(std::move(word));
  }
  Result<NodeFilter> nodes = NodeFilter::read(query, of_nodes, NodeFilter::ServiceParameter::filters_rows);
  if (!nodes) return fail(nodes.error());
  result.includes_self = nodes->resolve(api.node).matches(api.node.self());
  if (nodes->selector().empty()) return result;
  result.nodes.emplace();
  const NodeList all = api.node.cluster_nodes();
  for (const NodeRow& node : all.nodes)
    if (nodes->matches(node)) result.nodes->insert(node.id);
  return result;
}

}  // namespace p2p
