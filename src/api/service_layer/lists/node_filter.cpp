#include "service_layer/lists/node_filter.hpp"

#include "bridge/node_names.hpp"
#include "fleet/broadcast.hpp"
#include "service_layer/node_view.hpp"
#include "service_layer/request.hpp"

namespace p2p {
namespace {

std::vector<std::string> node_names_in(const Query& query) {
  std::vector<std::string> names;
  for (const std::string& value : query.all("node"))
    for (std::string& name : split_node_names(value)) names.push_back(std::move(name));
  return names;
}

}  // namespace

Result<NodeFilter> NodeFilter::read(const Query& query, const std::vector<std::string>& status,
                                    ServiceParameter service) {
  NodeFilter filter;
  NodeSelector& selector = filter.selector_;
  selector.nodes = node_names_in(query);
  selector.roles = query.all("role");
  selector.tags = query.all("tag");
  selector.labels = query.all("label");
  if (query.fact_match != nullptr)
    selector.among.emplace(query.fact_match->ids.begin(), query.fact_match->ids.end());
  selector.status = status;
  if (service == ServiceParameter::filters_nodes) selector.services = query.all("service");
  if (auto valid = selector.check(); !valid) return fail(std::move(valid.error()));
  return filter;
}

NodeFilter& NodeFilter::resolve(const NodeView& node) {
  if (!selector_.nodes.empty()) selector_ = selector_.resolved(node.known_nodes());
  return *this;
}

std::vector<std::string> NodeFilter::choose(const NodeRows& rows) const {
  BroadcastOptions options;
  options.select = selector_;
  options.include_left = true;
  if (selector_.empty()) options.include_self = true;
  return choose_nodes(options, rows, {}).ids;
}

}  // namespace p2p
