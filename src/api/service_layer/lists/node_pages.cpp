#include "service_layer/lists/node_pages.hpp"

#include <algorithm>

#include "fleet/peers.hpp"
#include "service_layer/node_view.hpp"

namespace p2p {
namespace {

Value matching_rows(Value rows, NodeFilter filter) {
  filter.resolve(rows);
  std::erase_if(rows.make_array(), [&](const Value& row) { return !filter.matches(row); });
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

Value listed_row(const NodeView& node, const std::string& id) {
  if (id == node.peers().self()) return node.self();
  Value row = node.node_detail(id);
  if (row.is_object())
    std::erase_if(row.make_object(), [](const Member& each) { return each.first == "service_details"; });
  return row;
}

Result<Value> with_role_counts(Result<Value> page, const Value& counts) {
  if (page)
    for (const char* role : {"coordinators", "workers"}) page->set(role, counts[role]);
  return page;
}

}  // namespace

Result<Value> NodePages::page(const NodeView& node, const ListQuery& list, const NodeFilter& filter,
                              Instant now) {
  if (node.peers().machines()->members().size() <= ListQuery::max_limit) {
    const Value all = node.cluster_nodes();
    return with_role_counts(list.page(matching_rows(all["nodes"], filter)), all);
  }
  std::erase_if(orders_, [&](const Order& each) {
    return now >= each.expires || (list.is_first_page() && each.query == list.digest());
  });
  auto order = std::ranges::find(orders_, list.digest(), &Order::query);
  if (order == orders_.end()) {
    if (orders_.size() == max_orders) orders_.pop_front();
    const bool needs_rows = !filter.selector().empty() || list.searches_or_sorts();
    order = orders_.insert(
        orders_.end(), {list.digest(), now + order_lifetime,
                        needs_rows ? list.keys_in_order(matching_rows(node.cluster_nodes()["nodes"], filter))
                                   : all_ids(node.peers())});
  }
  return with_role_counts(list.page_of_keys(order->ids, std::bind_front(&listed_row, std::cref(node))),
                          node.cluster_status());
}

}  // namespace p2p
