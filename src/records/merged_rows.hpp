// MergedRows: one page of a list that is spread over the nodes, merged from the rows of each. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "records/cluster_cursor.hpp"
#include "service_layer/lists/row_order.hpp"

namespace p2p {

class MergedRows {
 public:
  MergedRows(RowOrder order, std::size_t limit) : order_(std::move(order)), limit_(limit) {}

  /// The first rows of a node that come behind the page before, in the list's order, at most `limit`.
  void add(const std::string& node, Array rows);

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

  const RowOrder order_;
  const std::size_t limit_;
  std::vector<Row> rows_;
  bool has_more_ = false;
};

}  // namespace p2p
