// A replicated table that is a document (model/documents/document.hpp):
//
//   struct NoteTable {
//     std::uint64_t version = 0;
//     RowList<Note> notes{};
//     UnknownMembers unknown{};
//     static std::vector<TableRows> rows() { return {{"notes", "note", &name_member}}; }
//     static const DocumentType document;
//   };
//
// All such tables treat what this release does not understand alike:
//
//   - Unknown members are kept.
//   - A row that cannot be read, or has a higher `min_level`, is kept, skipped and reported by `skipped_entries`.
//   - A user may remove such a row, or replace it by setting its name. Both call `remove_skipped`, which TableReplica does for the
//     names in `written`. Any other edit that adds a row of that name fails with conflict.
//
// Pure. Threads: any.
// Limits: those of the JSON parser, unless the table has a constant `max_values`.
#pragma once

#include "base/json/json.hpp"
#include "fleet/table_rows.hpp"
#include "model/documents/document.hpp"
#include "model/problems/problem.hpp"

namespace p2p {

struct SkippedEntry {
  std::string noun, name, reason;

  /// As in a Lineage: "receiver ops".
  [[nodiscard]] std::string title() const { return noun + ' ' + name; }
  /// The text of its problem, and of the error for whoever wants to use it.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] FeatureProblem problem(std::string_view kind) const;
};

/// What the templates below have in common. Each `table` is an object of `type`.
struct TableDocument {
  const DocumentType& type;
  std::vector<TableRows> kinds;

  template <class Table>
  [[nodiscard]] static TableDocument of() {
    if constexpr (requires { Table::rows(); }) return {Table::document, Table::rows()};
    return {Table::document, {}};
  }
  [[nodiscard]] Result<void> parse(std::string_view text, const json::Limits& limits, void* table) const;
  [[nodiscard]] std::vector<SkippedEntry> skipped(const void* table) const;
  bool remove_skipped(void* table, std::string_view title) const;
  /// conflict if `table` has gained a row with the name of a skipped one.
  [[nodiscard]] Result<void> check_edit(const void* before, const void* table) const;
};

/// A table's own `parse` and `serialise` take precedence. The error quotes no values.
template <class Table>
[[nodiscard]] Result<Table> parse_table(std::string_view text) {
  if constexpr (requires { Table::parse(text); }) {
    return Table::parse(text);
  } else {
    json::Limits limits;
    if constexpr (requires { Table::max_values; }) limits.values = Table::max_values;
    Table table{};
    if (auto read = TableDocument::of<Table>().parse(text, limits, &table); !read) return fail(read.error());
    return table;
  }
}
template <class Table>
[[nodiscard]] std::string serialise_table(const Table& table) {
  if constexpr (requires { table.serialise(); })
    return table.serialise();
  else
    return json::dump(to_stored(table));
}

template <class Table>
[[nodiscard]] std::vector<SkippedEntry> skipped_entries(const Table& table) {
  if constexpr (requires { Table::document; }) return TableDocument::of<Table>().skipped(&table);
  return {};
}
/// `title`: "receiver ops". Returns whether there was such a row.
template <class Table>
bool remove_skipped(Table& table, std::string_view title) {
  return TableDocument::of<Table>().remove_skipped(&table, title);
}

}  // namespace p2p
