// The entries in the JSON text of a replicated table, for its Lineage. A table declares them as
//
//   static std::vector<TableRows> rows() { return {{.member = "receivers", .noun = "receiver", .name = &name_member}}; }
//
// The lineage is the table's member "lineage", which release 1.3.0 ignores, and drops when it writes the table.
//
// Pure. Threads: any.
#pragma once

#include <span>

#include "fleet/lineage.hpp"

namespace p2p {

struct TableRows {
  /// May throw Error for a malformed row.
  using Text = std::string (*)(const Value& row);

  std::string_view member;  ///< of the table: an array of rows, or an object of them by name
  std::string_view noun;    ///< begins the entries' names
  Text name = nullptr;      ///< for an array
  /// As in LineageEntry. By default there is no intent, and every change counts.
  Text intent = nullptr, content = nullptr;

  /// A row without a readable name is named after its content: "unnamed_1f0c9a2e".
  [[nodiscard]] std::string name_of(const Value& row) const;
};

/// For TableRows::name: the row's member "name".
[[nodiscard]] std::string name_member(const Value& row);

// In all of these, `text` is a valid table.
[[nodiscard]] LineageEntries entries_of_table(std::string_view text, std::span<const TableRows> kinds);
[[nodiscard]] std::string table_with_entries(std::string_view text, std::span<const TableRows> kinds,
                                             const LineageEntries& entries);
[[nodiscard]] Result<Lineage> lineage_of_table(std::string_view text, std::uint64_t version);
[[nodiscard]] std::string table_with_lineage(std::string text, const Lineage& lineage);

}  // namespace p2p
