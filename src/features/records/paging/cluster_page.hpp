// One page of a list of which every node has a part: its log, its audit log, its last calls. The nodes are called at
// the same time, through the methods `system.read_*`, which check the user's rights there. The response says who has
// answered, and why not the others.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/lists/read_nodes.hpp"
#include "service_layer/lists/row_order.hpp"

namespace p2p {

struct ClusterPage {
  std::string_view name{};    ///< "logs": the member of the document that holds the rows
  std::string_view method{};  ///< "read_log", of the service `system`
  RowOrder order{};           ///< in which `method` returns its rows
  Value params{};             ///< of the method, without those for the page
  std::size_t limit = 100;
  std::string query_digest{};                  ///< of the filters, for the cursor
  std::string position{};                      ///< from the cursor; empty: the first page
  std::vector<std::string> fields{};           ///< empty: all
  bool reversed = false;                       ///< in the response: the last row of the page comes first
  std::string_view limit_parameter = "limit";  ///< its name in `method`
  std::chrono::milliseconds timeout = cluster_read_timeout;
  Value further_members = Value::object();  ///< of the response
  std::function<void(Value& response)> amend{};
  /// A row for which this returns a text is left out, and the text becomes the `note` of its node.
  std::function<std::string(const Value& row)> note_of{};

  /// Reads limit=, cursor= and fields=. `list` tells the cursors of this list from others.
  [[nodiscard]] static Result<ClusterPage> read(const Query& query, const ListShape& shape,
                                                std::string_view list);
};

void respond_cluster_page(ApiContext& api, const Request& request, HttpExchange& exchange,
                          const NodeFilter& nodes, ClusterPage page);

}  // namespace p2p
