// Finds the selectors that a script has probably built from a lookup without results. They exclude no machine.
//
// Pure. Threads: any.
#pragma once

#include <string>

#include <p2p/value.hpp>

namespace p2p {

/// Whether `select` is null, or has only members that are null or empty lists.
[[nodiscard]] bool is_empty_selection(const Value& select);

/// For the body of a job or a broadcast. Empty if it selects machines, or has no selector at all.
[[nodiscard]] std::string empty_selection_warning(const Value& body);

/// Appends `warning` to the member `warnings`, unless it is empty.
void add_selection_warning(const std::string& warning, Value& response);

}  // namespace p2p
