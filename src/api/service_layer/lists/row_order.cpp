#include "service_layer/lists/row_order.hpp"

#include <algorithm>
#include <numeric>

namespace p2p {
namespace {

int rank(const Value& value) {
  switch (value.kind()) {
    case Value::Kind::null: return 0;
    case Value::Kind::boolean: return 1;
    case Value::Kind::integer:
    case Value::Kind::real: return 2;
    case Value::Kind::string: return 3;
    case Value::Kind::array:
    case Value::Kind::object: return 4;
  }
  return 5;
}

/// The order of values: null, booleans, numbers, texts; then arrays and objects, by size.
int compare_values(const Value& a, const Value& b) {
  if (rank(a) != rank(b)) return rank(a) < rank(b) ? -1 : 1;
  const auto order = [](const auto& x, const auto& y) { return x < y ? -1 : (y < x ? 1 : 0); };
  switch (a.kind()) {
    case Value::Kind::null: return 0;
    case Value::Kind::boolean: return order(a.as_bool(), b.as_bool());
    case Value::Kind::integer:
    case Value::Kind::real: return order(a.as_double(), b.as_double());
    case Value::Kind::string: return order(a.as_string(), b.as_string());
    case Value::Kind::array:
    case Value::Kind::object: return order(a.size(), b.size());
  }
  return 0;
}

}  // namespace

std::vector<std::string_view> split_at_commas(std::string_view text) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const auto part = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), part.size() + 1));
    if (!part.empty()) parts.push_back(part);
  }
  return parts;
}

RowOrder::RowOrder(std::string_view sort) {
  for (std::string_view column : split_at_commas(sort)) {
    const bool descending = column.starts_with('-');
    if (descending) column.remove_prefix(1);
    columns_.push_back({std::string(column), descending});
  }
}

int RowOrder::compare(const Value& a, const Value& b) const {
  for (const auto& [column, descending] : columns_)
    if (const int order = compare_values(a[column], b[column]); order != 0)
      return descending ? -order : order;
  return 0;
}

void RowOrder::sort(Array& rows) const {
  std::vector<std::size_t> order(rows.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, [&](std::size_t a, std::size_t b) {
    const int which = compare(rows[a], rows[b]);
    return which != 0 ? which < 0 : a < b;
  });
  Array sorted;
  sorted.reserve(rows.size());
  for (const std::size_t index : order) sorted.push_back(std::move(rows[index]));
  rows = std::move(sorted);
}

Value RowOrder::key_of(const Value& row) const {
  Value key = Value::object();
  for (const Column& column : columns_) key.set(column.name, row[column.name]);
  return key;
}

}  // namespace p2p
