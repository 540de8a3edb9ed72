// The part of merging access tables (access_merge.hpp) that concerns roles, groups and identities.
//
// The later of two roles wins. If each table has a change that the other lacks, the lower role does. A user stays in a group
// only if both tables agree.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "auth/access_merge.hpp"

namespace p2p {

/// The same person, and not another user of this name.
[[nodiscard]] const User* find_same_user(const AccessTable& table, const User& user);

/// Lowers the roles and drops the memberships that `other` has ended. Returns whose tokens must end with them.
[[nodiscard]] std::vector<std::string> drop_ended_rights(AccessTable& table, const AccessTable& other);

/// The last step of a merge, when it has all its users: also raises roles, and takes over identities.
void merge_rights(MergedTable& merged, const AccessTable& own, const AccessTable& other, WallTime now);

}  // namespace p2p
