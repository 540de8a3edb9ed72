// Compares and merges access tables. Two tables diverge when a coordinator is restored from a backup and makes changes
// before it has heard from a node with a newer table. Whatever either table has ended stays ended.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "auth/access_table.hpp"

namespace p2p {

/// Whether `table` contains every change that `other` does, so that `other` is not needed any more.
[[nodiscard]] bool includes(const AccessTable& table, const AccessTable& other);

/// Ends in `table` all that `other` has ended, and grants nothing. A worker, which cannot sign a merge, enforces this.
void add_removals(AccessTable& table, const AccessTable& other);

/// The merge of two diverged tables.
struct MergedTable {
  AccessTable table;
  std::vector<std::string> notes;  ///< for administrators: who has lost or regained access by the merge
};

/// Both must pass `check_mergeable` (unreadable_rows.hpp).
/// `own`: the table of the coordinator that merges, whose changes count as the later ones. `writer`: as in
/// AccessTable::begin_version. If the two use different keys, the result makes the coordinator replace them.
/// `series_uses`: the single uses behind the series of `own`, each with its mark as `series`, `uses`, `node_id` and `epoch`.
[[nodiscard]] MergedTable merge_tables(const AccessTable& own, const AccessTable& other,
                                       const std::string& writer, WallTime now,
                                       const std::vector<AccessTable::SpentToken>& series_uses = {});

}  // namespace p2p
