// The differences that a change makes to the access table, for its dry run and its audit record, in the terms of `user ls`, `allow ls` and `token ls`.
//
// Threads: the main loop.
#pragma once

#include "access/joining/enrolment.hpp"
#include "access/table/access_store.hpp"
#include "model/differences.hpp"

namespace p2p {

/// Stands for the random id that a token, API key or rule gets when it is made.
inline constexpr const char* previewed_id = "(new)";

void compare_access_tables(const AccessTable& before, const AccessTable& after, Differences& differences);

/// Runs `edit` on a copy of `table`, and fails as AccessStore::change would.
[[nodiscard]] Result<void> preview_access_edit(const AccessTable& table, const AccessStore::Edit& edit,
                                               const Enrolment& enrolment, WallTime now,
                                               Differences& differences);

/// Records that a join or claim token is added or removed.
void preview_token(const JoinTokenRow& token, Differences::Action action, Differences& differences);

}  // namespace p2p
