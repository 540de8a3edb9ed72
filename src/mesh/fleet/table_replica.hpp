// TableReplica: a replicated table with its Lineage. `Table` has the member `version`. It is a document (table_document.hpp), or has
// the functions `serialise` and `parse`.
// Replicas can be merged if it also has `rows` (table_rows.hpp). For rules across entries it may have `reconcile`, which is called on
// the result with each of the two replicas. An edit names in its optional member `written` the entries that a user has set, so that they
// count as changed even if their value is the same.
//
// Pure. Threads: any.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>

#include "fleet/table_document.hpp"

namespace p2p {

template <class Table>
struct TableReplica {
  static constexpr bool has_rows = requires { Table::rows(); };

  Table table{};
  Lineage lineage{0};

  [[nodiscard]] static Result<TableReplica> parse(std::string_view text) {
    Result<Table> parsed = parse_table<Table>(text);
    if (!parsed) return fail(parsed.error());
    Result<Lineage> changes = lineage_of_table(text, parsed->version);
    if (!changes) return fail(changes.error());
    return TableReplica{*std::move(parsed), *std::move(changes)};
  }
  [[nodiscard]] std::string text() const { return table_with_lineage(serialise_table(table), lineage); }
  [[nodiscard]] LineageEntries entries() const { return entries_of_table(serialise_table(table), rows()); }
  [[nodiscard]] bool includes(const TableReplica& other) const { return lineage.includes(other.lineage); }

  /// After an edit: the rows that a user has set replace skipped ones, and no other row may take their names.
  [[nodiscard]] Result<void> settle_skipped([[maybe_unused]] const TableReplica& before) {
    if constexpr (requires { Table::document; }) {
      if constexpr (requires { table.written; })
        for (const std::string& name : table.written) remove_skipped(table, name);
      return TableDocument::of<Table>().check_edit(&before.table, &table);
    }
    return {};
  }
  /// Records the edit that has made this replica of `before`.
  void record(const Lineage::Change& change, const TableReplica& before) {
    LineageEntries old = before.entries();
    for (const std::string& name : take_written()) old.erase(name);
    lineage.record(change, old, entries());
  }
  /// In place of `record`, for local mode, which has only one replica.
  void forget_lineage() {
    take_written();
    lineage = Lineage(table.version);
  }

  /// Returns what is superseded. That is all of `other` unless the result `fits`.
  [[nodiscard]] Object merge(const TableReplica& other, std::uint64_t generation,
                             const std::function<bool(const TableReplica&)>& fits) {
    const Table before = table;
    const LineageEntries own = entries(), others = other.entries();
    Lineage::Merged merged = lineage.merge(own, other.lineage, others, generation);
    Result<Table> whole =
        parse_table<Table>(table_with_entries(serialise_table(before), rows(), merged.entries));
    if constexpr (requires { table.unknown; })
      if (whole) merge_unknown_members(whole->unknown, other.table.unknown);
    if (whole && fits({*whole, lineage}))
      table = *whole;
    else
      merged.superseded = differing_entries(others, own);
    if constexpr (requires { table.reconcile(before); }) {
      table.reconcile(before);
      table.reconcile(other.table);
    }
    table.version = std::max(before.version, other.table.version);
    return std::move(merged.superseded);
  }

 private:
  std::vector<std::string> take_written() {
    if constexpr (requires { table.written; }) return std::exchange(table.written, {});
    return {};
  }
  [[nodiscard]] static std::vector<TableRows> rows() {
    if constexpr (has_rows) return Table::rows();
    return {};
  }
};

}  // namespace p2p
