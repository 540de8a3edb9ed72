#include "cli/output/csv.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/json/json.hpp"

namespace p2p {
namespace {

/// Some spreadsheets skip leading blanks or an empty pair of quotes, and some accept the full-width forms of these signs.
bool looks_like_formula(std::string_view text) {
  constexpr std::string_view signs[] = {"=", "+", "-", "@", "\uff1d", "\uff0b", "\uff0d", "\uff20"};
  if (text.starts_with('\t')) return true;
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t\n\"")));
  return std::ranges::any_of(signs, [text](std::string_view sign) { return text.starts_with(sign); });
}

/// Where the list separator is a semicolon or a tab, a spreadsheet starts a new cell there, and after a line feed, even
/// inside our quotes. So each such part is checked.
std::string without_formulas(std::string_view text) {
  std::string safe;
  for (bool is_first = true; !text.empty(); is_first = false) {
    const std::size_t end = std::min(text.find_first_of(";\t\n"), text.size() - 1) + 1;
    const std::string_view part = text.substr(0, end);
    if (looks_like_formula(part) && (is_first || part != "\t")) safe += '\'';
    safe += part;
    text.remove_prefix(end);
  }
  return safe;
}

std::string csv_cell(const Value& value) {
  if (value.is_null()) return {};
  if (!value.is_string() && !value.is_array() && !value.is_object()) return json::dump(value);
  std::string text = without_formulas(escape_control_in_lines(plain_text(value)));
  if (text.find_first_of("\",;\t\n") == text.npos) return text;
  std::string quoted = "\"";
  for (const char c : text) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

Value csv_value(const Column& column, const Value& row) {
  const Value& value = member_at(row, column.member);
  const bool is_derived =
      column.cell == Cell::method || column.cell == Cell::node_condition || column.cell == Cell::address;
  if (is_derived) {
    std::string text = cell_text(column.cell, value, {});
    return text == "-" ? Value() : Value(std::move(text));
  }
  if (column.cell == Cell::count && (value.is_array() || value.is_object())) return value.size();
  return value;
}

}  // namespace

std::string csv_line(const Array& cells) {
  std::string line;
  for (const Value& cell : cells) line += (&cell == &cells.front() ? "" : ",") + csv_cell(cell);
  return (line.empty() ? "\"\"" : line) + '\n';  // readers skip an empty line
}

std::string csv_heading(const ListLayout& layout) {
  Array titles;
  for (const Column& column : layout.columns) titles.emplace_back(column.title);
  if (layout.row_note != nullptr) titles.emplace_back("NOTE");
  return csv_line(titles);
}

std::string csv_rows(const ListLayout& layout, const Value& rows) {
  std::string text;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    Array cells;
    for (const Column& column : layout.columns) cells.push_back(csv_value(column, rows[i]));
    if (layout.row_note != nullptr) cells.emplace_back(layout.row_note(rows[i]));
    text += csv_line(cells);
  }
  return text;
}

}  // namespace p2p
