// What a user should know about a change of variables that is not refused. No remark quotes a value.
//
// Pure. Threads: any.
#pragma once

#include "vars/var_readers.hpp"

namespace p2p {

/// `after` has the `changed` entries, of which there is at least one.
[[nodiscard]] VarRemarks var_remarks(const VarEntries& changed, const VarTable& after,
                                     const std::vector<ChangedVarUse>& uses,
                                     const VarRequest::Cluster& cluster);

}  // namespace p2p
