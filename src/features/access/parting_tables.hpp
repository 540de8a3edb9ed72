// The tables that a removed coordinator hands over before it deletes them. After `coordinators recover` they may be the only copy
// of confirmed changes. The receiver no longer trusts the sender, so it applies none of them, and keeps them as superseded.
//
// Threads: any. Both functions block.
#pragma once

#include <array>

#include "state/state_dir.hpp"

namespace p2p {

inline constexpr std::array<std::string_view, 5> parting_tables{"vars", "runbooks", "schedules", "notify",
                                                                "deployments"};

/// {"name", "table"}; the table is null if this node has none.
[[nodiscard]] Value parting_table(const StateDir& state, std::string_view name);
/// Keeps it if it has changes that this node's copy lacks: at most one file for each sender and table.
[[nodiscard]] Result<void> keep_parting_table(const StateDir& state, const std::string& sender,
                                              const Value& message);

}  // namespace p2p
