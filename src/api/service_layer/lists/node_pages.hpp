// NodePages: the pages of GET /cluster/nodes. Selecting and sorting need the rows of all machines, so the first page of a long list
// remembers the resulting order for a few seconds, and the further pages make only their own rows.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "base/time/clock.hpp"
#include "service_layer/lists/list_query.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {

class NodePages {
 public:
  /// For so long, later pages lack the machines that have begun to match since the first page.
  static constexpr std::chrono::seconds order_lifetime{5};
  /// Each holds the ids of its machines.
  static constexpr std::size_t max_orders = 4;

  [[nodiscard]] Result<Value> page(const NodeView& node, const ListQuery& list, NodeFilter filter,
                                   Instant now);

 private:
  struct Order {
    std::string query;
    Instant expires;
    NodeFilter filter;  // resolved
    std::vector<std::string> ids;
  };

  std::deque<Order> orders_;
};

}  // namespace p2p
