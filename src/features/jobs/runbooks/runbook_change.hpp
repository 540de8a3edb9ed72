// RunbookChange: the body of POST /runbooks, or the removal of one runbook. No I/O. Threads: any.
#pragma once

#include <map>

#include "fleet/replicated_table.hpp"
#include "jobs/runbooks/runbook_table.hpp"
#include "model/differences.hpp"

namespace p2p {

/// By name. They have passed `Runbook::check`.
struct GivenRunbooks : std::map<std::string, Runbook> {
  Value as_sent{};  ///< for the audit log
};

/// Its definition_digest. `row` may be null.
[[nodiscard]] std::string runbook_digest(const StoredRunbook* row);

struct RunbookOutcome {
  std::vector<std::string> added{}, changed{}, unchanged{}, removed{}, warnings{};
  std::map<std::string, std::vector<std::string>> differences{}, next{};
  std::map<std::string, std::string> when{};
  bool is_dry_run = false;
  Confirmations copies{};
  Differences recorded{};  ///< for the audit log
  std::string digest{};

  [[nodiscard]] bool is_made() const { return !is_dry_run; }
  static const DocumentType document;
};

struct RunbookChange {
  GivenRunbooks set{};
  std::string remove{};
  bool prunes = false, renews = false, is_dry_run = false;
  Preview preview{};                             ///< gets the old and new values of a dry run
  std::string if_match{};                        ///< from the query
  std::map<std::string, std::string> matches{};  ///< the same by name, from the parts of a batch

  /// As `check_match`. Only a change of one runbook can have `if_match`.
  [[nodiscard]] Result<void> check_unchanged(const RunbookTable& table) const;
  /// Returns only the four lists of names and the digest. After an error, discard `table`.
  [[nodiscard]] Result<RunbookOutcome> apply(RunbookTable& table, const std::string& user,
                                             WallTime now) const;
  [[nodiscard]] std::string audit_object() const;
  static const DocumentType document;
};

}  // namespace p2p
