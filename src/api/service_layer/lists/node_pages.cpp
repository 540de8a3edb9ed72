#include "service_layer/lists/node_pages.hpp"

#include <algorithm>

#include "fleet/peers.hpp"
#include "service_layer/node_view.hpp"

namespace p2p {
namespace {

/// Also resolves the filter.
Array matching_rows(const NodeList& all, NodeFilter& filter) {
  filter.resolve(all.nodes);
  Array rows;
  for (const NodeRow& row : all.nodes)
    if (filter.matches(row)) rows.push_back(to_response(row));
  return rows;
}

/// In the order of NodeView::cluster_nodes.
std::vector<std::string> all_ids(const Peers& peers) {
  const auto rank = [](const ClusterMember& member) {
    return member.role() == "coordinator" ? 0 : member.role() == "worker" ? 1 : 2;
  };
  const ClusterViewPtr machines = peers.machines();
  std::vector<std::string> ids{peers.self()};
  for (const int wanted : {0, 1, 2})
    for (const ClusterMember& member : machines->members())
      if (!member.is_self && rank(member) == wanted) ids.push_back(member.id);
  return ids;
}

Result<Value> with_role_counts(Result<Value> page, const Value& coordinators, const Value& workers) {
  if (page) page->set("coordinators", coordinators).set("workers", workers);
  return page;
}

}  // namespace

Result<Value> NodePages::page(const NodeView& node, const ListQuery& list, NodeFilter filter, Instant now) {
  if (node.peers().machines()->members().size() <= ListQuery::max_limit) {
    const NodeList all = node.cluster_nodes();
    return with_role_counts(list.page(matching_rows(all, filter)), all.coordinators, all.workers);
  }
  std::erase_if(orders_, [&](const Order& each) {
    return now >= each.expires || (list.is_first_page() && each.query == list.digest());
  });
  auto order = std::ranges::find(orders_, list.digest(), &Order::query);
  if (order == orders_.end()) {
    if (orders_.size() == max_orders) orders_.pop_front();
    std::vector<std::string> ids = !filter.selector().empty() || list.searches_or_sorts()
                                       ? list.keys_in_order(matching_rows(node.cluster_nodes(), filter))
                                       : all_ids(node.peers());
    order = orders_.insert(orders_.end(),
                           {list.digest(), now + order_lifetime, std::move(filter), std::move(ids)});
  }
  const auto current_row = [&](const std::string& id) {
    const std::optional<NodeRow> row = node.listed_node(id);
    return row && order->filter.matches(*row) ? to_response(*row) : Value();
  };
  const Value status = node.cluster_status();
  return with_role_counts(list.page_of_keys(order->ids, current_row), status["coordinators"],
                          status["workers"]);
}

}  // namespace p2p
