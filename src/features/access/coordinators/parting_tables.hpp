// The tables that a removed coordinator hands over before it deletes them. After `coordinators recover` they may be the only copy
// of confirmed changes. The receiver no longer trusts the sender, so it applies none of them, and keeps them as superseded.
//
// Threads: any. Both functions block.
#pragma once

#include "state/cluster_file.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// {"name", "table"}; the table is null if this node has none.
[[nodiscard]] Value parting_table(const StateDir& state, std::string_view name);
/// Keeps it if it has changes that this node's copy lacks: at most one file for each sender and table.
[[nodiscard]] Result<void> keep_parting_table(const StateDir& state, ClusterFiles declared,
                                              const std::string& sender, const Value& message);

}  // namespace p2p
