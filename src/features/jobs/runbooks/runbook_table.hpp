// RunbookTable: the content of runbooks.json. No I/O. Threads: any.
#pragma once

#include "fleet/table_document.hpp"
#include "jobs/runbooks/runbook.hpp"

namespace p2p {

struct StoredRunbook {
  Runbook definition{};
  std::string updated_by{}, updated_at{};
  bool has_safe_defaults =
      false;  ///< release 1.5.0 keeps this member, and drops it when it replaces the runbook
  UnknownMembers unknown{};

  [[nodiscard]] const std::string& name() const { return definition.name; }
  /// Unlike the digest of the definition, it cannot confirm a guess of the command, so anyone may see it.
  [[nodiscard]] std::string revision() const;
  /// Release 1.5.0 or an earlier one has stored it, so it keeps the meaning that it had there: its pipelines succeed if their
  /// last command does, and its reboots accept every outage unless it has `keep_available`.
  [[nodiscard]] bool is_inherited() const { return !has_safe_defaults; }
  [[nodiscard]] bool accepts_outages_by_inheritance() const {
    return is_inherited() && definition.reboots_without_keep_available();
  }
  static const DocumentType document;
};

/// The response of GET /runbooks?export=1, which is also a body for POST /runbooks.
struct RunbookExport {
  std::vector<Runbook> runbooks{};

  static const DocumentType document;
};

struct RunbookTable {
  static constexpr std::size_t max_runbooks = 500;
  static constexpr std::size_t max_export = std::size_t{900} << 10;  ///< below the default of http.max_body

  std::uint64_t version = 0;
  RowList<StoredRunbook> runbooks{};
  /// One for each skipped row; not stored. It never runs, but has the row's schedule, so that a pause lasts and each due time
  /// is reported.
  std::vector<StoredRunbook> stand_ins{};
  std::vector<std::string> written{};  ///< see TableReplica
  UnknownMembers unknown{};

  /// These include the stand-ins, and are valid until the table changes. `all` is sorted by name.
  [[nodiscard]] std::vector<const StoredRunbook*> all() const;
  [[nodiscard]] const StoredRunbook* find(const std::string& name) const;
  /// A stand-in has an empty job, so that the export is refused when it is applied, instead of pruning that runbook.
  [[nodiscard]] RunbookExport exported() const;

  void put(StoredRunbook row);
  void erase(const std::string& name);

  /// Makes the stand-ins.
  [[nodiscard]] Result<void> validate();
  [[nodiscard]] static std::vector<TableRows> rows();
  static const DocumentType document;
};

}  // namespace p2p
