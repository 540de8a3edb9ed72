#include "cli/output/table.hpp"

#include <algorithm>
#include <numeric>

#include <fmt/format.h>

#include "cli/output/terminal.hpp"

namespace p2p {
namespace {

constexpr std::size_t gap = 2;

bool right_aligned(Cell cell) {
  return cell == Cell::count || cell == Cell::percent || cell == Cell::milliseconds ||
         cell == Cell::duration || cell == Cell::bytes;
}

/// One column with its cells.
struct ColumnCells {
  const Column* column;
  std::vector<std::string> cells;
  std::size_t width = 0;

  void measure() {
    width = column->title.size();
    for (const std::string& cell : cells) width = std::max(width, text_width(cell));
  }
};

std::size_t total_width(const std::vector<ColumnCells>& strips) {
  std::size_t width = strips.empty() ? 0 : (strips.size() - 1) * gap;
  for (const ColumnCells& strip : strips) width += strip.width;
  return width;
}

void fit_to_width(std::vector<ColumnCells>& strips, std::size_t limit) {
  while (total_width(strips) > limit) {
    const std::size_t over = total_width(strips) - limit;
    ColumnCells* widest = nullptr;  // among those that may be cut
    for (ColumnCells& strip : strips)
      if (strip.column->min_width > 0 && strip.width > strip.column->min_width &&
          (!widest || strip.width > widest->width))
        widest = &strip;
    if (widest != nullptr) {
      widest->width = std::max(widest->column->min_width, widest->width - std::min(widest->width, over));
      continue;
    }
    const auto least = std::ranges::max_element(
        strips, {}, [](const ColumnCells& strip) { return strip.column->drop_order; });
    if (least == strips.end() || least->column->drop_order == 0) return;  // nothing left to cut or omit
    strips.erase(least);
  }
}

std::vector<ColumnCells> column_cells_of(const ListLayout& layout, const Value& rows,
                                         const TableStyle& style) {
  std::vector<ColumnCells> strips;
  for (const Column& column : layout.columns) {
    if (column.wide && !style.wide) continue;
    ColumnCells& strip = strips.emplace_back(ColumnCells{&column, {}, 0});
    for (std::size_t i = 0; i < rows.size(); ++i)
      strip.cells.push_back(cell_text(column.cell, member_at(rows[i], column.member), style.now));
    strip.measure();
    const auto is_empty = [](const std::string& cell) { return cell == "-"; };
    if (column.hides_if_empty && !style.wide && std::ranges::all_of(strip.cells, is_empty)) strips.pop_back();
  }
  if (!style.wide && style.columns < uncut_columns) fit_to_width(strips, style.columns);
  return strips;
}

std::string padded(const ColumnCells& strip, std::string_view text, bool last) {
  const std::string cut = cut_to(text, strip.width);
  const std::string space(strip.width - std::min(strip.width, text_width(cut)), ' ');
  if (right_aligned(strip.column->cell)) return space + cut;
  return last ? cut : cut + space;
}

/// A document with the `count` rows that matter most, in their order.
Value first_rows(const ListLayout& layout, const Value& document, std::size_t count) {
  Array rows;
  for (const bool notable : {true, false})
    for (const Value& row : document[layout.member].as_array())
      if (rows.size() < count && layout.is_notable(row) == notable) rows.push_back(row);
  Value part = Value::object();
  part.set(layout.member, Value(std::move(rows)));
  return part;
}

std::string painted_cell(const TableStyle& style, const ColumnCells& strip, std::string_view word,
                         std::string text) {
  const Cell cell = strip.column->cell;
  if (style.terminal == nullptr || (cell != Cell::state && cell != Cell::node_condition)) return text;
  return style.terminal->paint_out(colour_of_state(word), text);
}

}  // namespace

std::vector<std::string> table_lines(const ListLayout& layout, const Value& document,
                                     const TableStyle& style) {
  const Value& rows = document[layout.member];
  const std::vector<ColumnCells> strips = column_cells_of(layout, rows, style);
  std::vector<std::string> lines(rows.size() + 1);
  for (const ColumnCells& strip : strips) {
    const bool last = &strip == &strips.back();
    const std::string space(&strip == &strips.front() ? 0 : gap, ' ');
    lines[0] += space + padded(strip, strip.column->title, last);
    for (std::size_t i = 0; i < rows.size(); ++i)
      lines[i + 1] += space + painted_cell(style, strip, strip.cells[i], padded(strip, strip.cells[i], last));
  }
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (const std::string note = layout.row_note == nullptr ? std::string() : layout.row_note(rows[i]);
        !note.empty())
      lines[i + 1] +=
          "\n  " + (style.wide || style.columns >= uncut_columns ? note : cut_to(note, style.columns - 2));
  return lines;
}

std::string table_text(const ListLayout& layout, const Value& document, const TableStyle& style) {
  constexpr std::size_t other_lines = 4;  // heading, number of hidden rows, summary, and the prompt below
  const std::size_t rows = document[layout.member].size();
  const bool fits = style.room == 0 || layout.is_notable == nullptr || rows + other_lines - 1 <= style.room;
  const std::size_t shown = fits ? rows : std::max<std::size_t>(style.room, other_lines + 1) - other_lines;
  const Value part = fits ? Value() : first_rows(layout, document, shown);
  std::string text;
  if (rows > 0)
    for (const std::string& line : table_lines(layout, fits ? document : part, style)) text += line + '\n';
  if (shown < rows)
    text += fmt::format("and {} more; to see all: p2p_admin {} -o wide\n", rows - shown, layout.member);
  return text + layout.summary(document) + '\n';
}

std::string row_name(const ListLayout& layout, const Value& row) {
  const Column& first = layout.columns.front();
  return cell_text(first.cell, member_at(row, first.member), {});
}

std::string tally(const Value& rows, std::string_view member, Cell cell) {
  std::vector<std::pair<std::string, std::size_t>> counts;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const std::string word = cell_text(cell, member_at(rows[i], member), {});
    const auto at = std::ranges::find(counts, word, [](const auto& entry) { return entry.first; });
    if (at == counts.end())
      counts.emplace_back(word, 1);
    else
      ++at->second;
  }
  std::string text;
  for (const auto& [word, count] : counts)
    text += (text.empty() ? "" : ", ") + std::to_string(count) + ' ' + word;
  return text;
}

}  // namespace p2p
