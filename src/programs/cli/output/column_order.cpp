#include "cli/output/column_order.hpp"

#include <algorithm>

#include "base/text/lower_case.hpp"
#include "base/time/calendar_time.hpp"

namespace p2p {
namespace {

/// Pads each number with zeros, so that texts compare as people expect.
std::string with_padded_numbers(std::string_view text) {
  constexpr std::string_view digits = "0123456789";
  constexpr std::size_t padded_width = 20;
  std::string padded;
  while (!text.empty()) {
    const std::size_t count = std::min(text.find_first_not_of(digits), text.size());
    if (count > 0) padded.append(padded_width - std::min(count, padded_width), '0');
    const std::size_t taken = std::max<std::size_t>(count, 1);
    padded += text.substr(0, taken);
    text.remove_prefix(taken);
  }
  return padded;
}

Value sort_value(const Column& column, const Value& row) {
  const Value& value = member_at(row, column.member);
  if (column.cell == Cell::ago || column.cell == Cell::age) {
    const auto time = read_rfc3339(string_or_empty(value));
    if (!time) return {};
    return -std::chrono::duration_cast<std::chrono::milliseconds>(time->time_since_epoch()).count();
  }
  if (column.cell == Cell::count && (value.is_array() || value.is_object())) return value.size();
  if (!value.is_string() && !value.is_array() && !value.is_object()) return value;
  return with_padded_numbers(cell_text(column.cell, value, {}));
}

}  // namespace

const Column* ColumnOrder::titled(std::string_view key) const {
  for (const Column& column : layout_.columns)
    if (lower_case(column.title) == lower_case(key)) return &column;
  return nullptr;
}

bool ColumnOrder::has_titles() const {
  return std::ranges::any_of(order_.columns(),
                             [this](const auto& key) { return titled(key.name) != nullptr; });
}

std::string ColumnOrder::members() const {
  std::string names;
  for (const RowOrder::Column& key : order_.columns())
    if (titled(key.name) == nullptr) names += (names.empty() ? "" : ",") + key.name;
  return names;
}

void ColumnOrder::sort(Value& document) const {
  const Value& rows = std::as_const(document)[layout_.member];
  Array keyed;
  for (std::size_t at = 0; at < rows.size(); ++at) {
    Value& keys = keyed.emplace_back(Value{{"", at}});  // no key is empty
    for (const RowOrder::Column& key : order_.columns()) {
      const Column* const column = titled(key.name);
      keys.set(key.name, column != nullptr ? sort_value(*column, rows[at]) : rows[at][key.name]);
    }
  }
  order_.sort(keyed);
  Array sorted;
  sorted.reserve(keyed.size());
  for (const Value& keys : keyed) sorted.push_back(rows[keys[""].get<std::size_t>()]);
  document.set(layout_.member, std::move(sorted));
}

}  // namespace p2p
