// The rows of an access table that this release cannot read, usually because a later one has written them. They are kept,
// and can only reduce access: a user or rule grants nothing, and a revocation denies whatever it may apply to.
//
// Pure. Threads: any.
#pragma once

#include <algorithm>
#include <span>

#include "auth/access_table.hpp"

namespace p2p {

/// The string in this member of the row; empty if there is none.
[[nodiscard]] std::string_view name_in(const KeptValue& row, std::string_view member) noexcept;

[[nodiscard]] inline bool has_row_named(std::span<const KeptValue> rows, std::string_view member,
                                        std::string_view name) noexcept {
  return std::ranges::any_of(rows, [&](const KeptValue& row) { return name_in(row, member) == name; });
}

/// A revocation whose name cannot be read either may apply to any name.
[[nodiscard]] inline bool may_revoke(std::span<const KeptValue> rows, std::string_view member,
                                     std::string_view name) noexcept {
  return has_row_named(rows, member, name) || has_row_named(rows, member, "");
}

struct UnreadableRow {
  std::string text;  ///< names the row, the reason and the consequence
  Value stored;      ///< never shown
  bool operator==(const UnreadableRow&) const = default;
};
[[nodiscard]] std::vector<UnreadableRow> unreadable_rows(const AccessTable& table);

/// For `p2p_admin status`; empty if all rows can be read.
[[nodiscard]] std::string unreadable_rows_text(const AccessTable& table);

void add_unreadable_revocations(AccessTable& table, const AccessTable& other);

/// conflict unless both have the same unreadable rows: only a release that reads them can decide which ones count.
[[nodiscard]] Result<void> check_mergeable(const AccessTable& own, const AccessTable& other);

}  // namespace p2p
