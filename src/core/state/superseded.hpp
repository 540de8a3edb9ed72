// The folder `superseded` of a coordinator's state directory. It keeps what has lost when two copies of a table or store were
// merged, until an administrator deletes it. Each file is {"entries": {NAME: VALUE}}; null stands for a removal.
//
// Threads: any.
#pragma once

#include "state/state_dir.hpp"

namespace p2p {

inline constexpr std::string_view superseded_folder = "superseded";

/// `table` begins the file's name. The same entries get the same file, so a merge that is repeated adds none.
[[nodiscard]] Result<void> keep_superseded(const StateDir& state, const std::string& table,
                                           const Object& entries);
/// The sentence for `status` about one of the files, without any value.
[[nodiscard]] std::string describe_superseded(const StateDir& state, const std::string& file);

}  // namespace p2p
