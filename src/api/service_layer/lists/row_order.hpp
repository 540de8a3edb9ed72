// RowOrder: the order of a list's rows, by one or more columns: sort=-duration_ms,method. Pure.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <p2p/value.hpp>

namespace p2p {

class RowOrder {
 public:
  /// An empty order keeps the rows as they are.
  RowOrder() = default;
  /// `sort`: names of columns, separated by commas; a minus before one is for descending.
  explicit RowOrder(std::string_view sort);

  struct Column {
    std::string name;
    bool descending = false;
  };
  [[nodiscard]] const std::vector<Column>& columns() const noexcept { return columns_; }

  /// Below 0: `a` comes first. 0: their columns have the same values.
  [[nodiscard]] int compare(const Value& a, const Value& b) const;
  /// Rows that compare equal keep their order.
  void sort(Array& rows) const;
  /// The columns of `row` by which it is sorted.
  [[nodiscard]] Value key_of(const Value& row) const;

 private:
  std::vector<Column> columns_;
};

/// The parts between commas that are not empty.
[[nodiscard]] std::vector<std::string_view> split_at_commas(std::string_view text);

}  // namespace p2p
