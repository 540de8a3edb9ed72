// MergedRows: one page of a list that is spread over the nodes, merged from the rows of each. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "records/paging/cluster_cursor.hpp"
#include "service_layer/lists/row_order.hpp"

namespace p2p {

class MergedRows {
 public:
  MergedRows(RowOrder order, std::size_t limit) : order_(std::move(order)), limit_(limit) {}

  /// The first rows of a node that come behind the page before, in the list's order, at most `limit`.
  /// `has_more`: the node has further rows although it sent fewer, so the page ends with its last one at the latest.
  void add(const std::string& node, Array rows, bool has_more = false);

  /// Where the next page begins; none when there are no further rows.
  [[nodiscard]] std::optional<PageEnd> end() const;
  /// The rows of this page. Call it last.
  [[nodiscard]] Array take();

 private:
  struct Row {
    std::string node;
    Value value;
  };
  [[nodiscard]] bool comes_before(const std::string& node, const Value& row, const Row& other) const;

  void merge(const std::string& node, Array rows);

  const RowOrder order_;
  const std::size_t limit_;
  std::vector<Row> rows_;
  std::optional<Row> last_;  // no row of the page may come after it
  bool has_more_ = false;
};

}  // namespace p2p
