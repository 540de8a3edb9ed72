// Formats a list of JSON objects as a table. The columns are declared once, for the table, for -o wide and
// for `capabilities`; json, yaml and ndjson print the API's objects unchanged.
//
//   NODE    ROLE    STATUS  ADDRESS         CPU  MEM  SERVICES  RTT  SEEN
//   web-1   worker  alive   127.0.0.1:8002   8%  47%         3    -  2s ago
//   1 node: 1 alive
#pragma once

#include <span>
#include <string>
#include <vector>

#include "cli/output/cells.hpp"

namespace p2p {

struct Column {
  std::string_view title;
  std::string_view member;  ///< path in a row: "cpu_percent", "metadata.version"; empty: the whole row
  Cell cell = Cell::text;
  bool wide = false;            ///< with -o wide only
  std::size_t min_width = 0;    ///< least width when a wide table is cut to fit; 0: never cut
  int drop_order = 0;           ///< if cutting is not enough, columns are omitted, highest first; 0: never
  bool hides_if_empty = false;  ///< without -o wide, shown only if some row has a value
};

struct ListLayout {
  std::string_view member;   ///< member of the document with the rows: "nodes"
  std::string_view command;  ///< "nodes"
  std::span<const Column> columns;
  /// The last line: "3 nodes: 2 alive, 1 suspected".
  std::string (*summary)(const Value& document) = nullptr;
  /// A line below a row, such as why a service does not run; empty: none.
  std::string (*row_note)(const Value& row) = nullptr;
  bool paged = true;  ///< the API returns it in pages
  /// Whether the row is shown first when not all fit on the terminal. Without it all rows are always shown.
  bool (*is_notable)(const Value& row) = nullptr;
};

struct TableStyle {
  bool wide = false;
  std::size_t columns = 100;  ///< width of the terminal; ignored with `wide`
  WallTime now{};
  const Terminal* terminal = nullptr;  ///< null: no colours
  std::size_t room = 0;                ///< lines on the terminal; 0: no limit
};

/// The whole table with its summary line.
[[nodiscard]] std::string table_text(const ListLayout& layout, const Value& document,
                                     const TableStyle& style);

/// The lines without the summary: the heading, then one entry per row (including its note).
[[nodiscard]] std::vector<std::string> table_lines(const ListLayout& layout, const Value& document,
                                                   const TableStyle& style);

/// The first column, which names the row.
[[nodiscard]] std::string row_name(const ListLayout& layout, const Value& row);

/// "2 alive, 1 suspected": how often each value of `member` occurs in the rows.
[[nodiscard]] std::string tally(const Value& rows, std::string_view member, Cell cell = Cell::text);

}  // namespace p2p
