// ColumnOrder: the value of --sort, as in "-cpu,node". A key is the title of a column in any letter case, or a member of
// the rows. Columns are sorted by what they show: ages rather than times, and web-2 before web-10.
#pragma once

#include <string>
#include <string_view>

#include "cli/output/table.hpp"
#include "service_layer/lists/row_order.hpp"

namespace p2p {

class ColumnOrder {
 public:
  /// `layout` must outlive it.
  ColumnOrder(const ListLayout& layout, std::string_view keys) : layout_(layout), order_(keys) {}

  [[nodiscard]] bool has_titles() const;
  /// The keys that are no titles, which the node checks.
  [[nodiscard]] std::string members() const;
  /// Sorts the rows of a list. Equal rows keep their order.
  void sort(Value& document) const;

 private:
  [[nodiscard]] const Column* titled(std::string_view key) const;

  const ListLayout& layout_;
  RowOrder order_;
};

}  // namespace p2p
