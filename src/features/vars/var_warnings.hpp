// What a user should know about a change of variables that is not refused. No warning quotes a value.
//
// Pure. Threads: any.
#pragma once

#include "vars/var_request.hpp"

namespace p2p {

/// `after` has the `changed` entries, of which there is at least one.
[[nodiscard]] std::vector<std::string> var_warnings(const VarEntries& changed, const VarTable& after,
                                                    const VarRequest::Cluster& cluster);

}  // namespace p2p
