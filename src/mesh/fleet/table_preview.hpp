// The dry run of a change to a CoordinatorTable.
//
// Threads: the main loop.
#pragma once

#include "fleet/coordinator_table.hpp"

namespace p2p {

/// The table as `propose` would leave it, or the error with which that would fail. Nothing is written.
template <class Table>
[[nodiscard]] Result<Table> preview_edit(CoordinatorTable<Table>& table, const TableSpec& spec,
                                         const typename CoordinatorTable<Table>::Edit& edit) {
  std::optional<Table> edited;
  // A commit makes its checks before it runs the edit, and changes nothing if that fails.
  const Result<void> stopped = table.commit([&](Table& current) -> Result<void> {
    const TableReplica<Table> before{current};
    TableReplica<Table> next = before;
    if (auto made = edit(next.table); !made) return made;
    if (auto settled = next.settle_skipped(before); !settled) return settled;
    if (serialise_table(next.table).size() > spec.format.max_bytes)
      return fail(Errc::too_large, "the table of " + std::string(spec.format.name) +
                                       " is full; remove those that you no longer need");
    edited = std::move(next.table);
    return fail(Errc::cancelled, "dry run");
  });
  if (!edited) return fail(stopped.error());
  return *std::move(edited);
}

}  // namespace p2p
