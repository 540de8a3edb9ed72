#include "service_layer/node_filter.hpp"

#include "bridge/broadcast.hpp"
#include "service_layer/row_order.hpp"

namespace p2p {
namespace {

/// No id has a comma, so `a,b` means two nodes. In a glob such as `web-[1,2]` it separates nothing.
std::vector<std::string> node_names_in(const Query& query) {
  std::vector<std::string> names;
  for (const std::string& value : query.all("node")) {
    const std::vector<std::string_view> parts = split_at_commas(value);
    if (parts.empty() || value.contains('['))
      names.push_back(value);  // also `node=`, which chooses no node, not all
    else
      names.insert(names.end(), parts.begin(), parts.end());
  }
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
  selector.status = status;
  if (service == ServiceParameter::filters_nodes) selector.services = query.all("service");
  if (auto valid = selector.check(); !valid) return fail(std::move(valid.error()));
  return filter;
}

std::vector<std::string> NodeFilter::choose(const Value& rows) const {
  BroadcastOptions options;
  options.select = selector_;
  if (selector_.empty()) options.include_self = true;
  return choose_nodes(options, rows, {}).ids;
}

}  // namespace p2p
