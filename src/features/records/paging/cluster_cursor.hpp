// ClusterCursor: where a page of a list ended whose rows are spread over the nodes. Pure.
//
// The rows of all nodes have one order: that of the list, then the node's id, then the node's own order. So the last
// row of the page says for each node which of its rows have been shown, however many nodes there are, and also after a
// node has joined, has started again or has dropped old rows. Only nodes that did not respond are named, by short
// hashes: they go on where they were read last.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "service_layer/lists/row_order.hpp"

namespace p2p {

/// The last row of a page. Its text is the parameter `before` of the methods `system.read_*`.
struct PageEnd {
  Value key;             ///< its columns by which the list is sorted
  std::string node;      ///< whose row it is
  std::string position;  ///< the row there

  [[nodiscard]] static Result<PageEnd> read(std::string_view text);
  [[nodiscard]] std::string text() const;

  /// Above 0: a row of `node` with these columns comes behind the page. 0: it is of the same node and has the same
  /// columns, so its position decides.
  [[nodiscard]] int compare(const RowOrder& order, const Value& row, std::string_view row_node) const {
    const int which = order.compare(row, key);
    return which != 0 ? which : row_node.compare(node);
  }
};

class ClusterCursor {
 public:
  /// The most that `text` has, in bytes. It is long only when nodes did not respond. Those for which it has no room go
  /// on with the others: their rows that are newer than the page are left out.
  static constexpr std::size_t max_text = 1400;

  /// An empty text: the first page.
  [[nodiscard]] static Result<ClusterCursor> read(std::string_view text);
  [[nodiscard]] std::string text() const;

  /// The parameter `before` for these nodes: texts of PageEnd by node, and under "*" that of all others.
  [[nodiscard]] Value before(const std::vector<std::string>& nodes) const;

  /// Moves on behind a page that ends with the row `end`.
  void advance(const RowOrder& order, const PageEnd& end, const std::vector<std::string>& responded,
               const std::vector<std::string>& missed);

 private:
  // the text of a PageEnd; empty: nothing has been read
  std::string end_;
  std::map<std::string, std::string> missed_;  // by the hash of the node's id
};

}  // namespace p2p
