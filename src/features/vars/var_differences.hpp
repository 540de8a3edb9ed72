// The old and new values of a change of variables, for its dry run and its audit record.
// It does not even tell whether two secrets are equal.
//
// Pure. Threads: any.
#pragma once

#include "model/differences.hpp"
#include "vars/var_entry.hpp"

namespace p2p {

/// Null, or a removed entry, stands for none. After a move, the two have different selectors.
void add_var_differences(Differences& differences, const VarEntry* before, const VarEntry* after,
                         bool keeps_value = false);

}  // namespace p2p
