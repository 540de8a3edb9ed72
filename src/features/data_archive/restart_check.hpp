// Whether a copy that a backup or restore stops could start again.
//
// Threads: the main loop.
#pragma once

#include <string>

#include "data_archive/data_archive_context.hpp"

namespace p2p {

/// conflict, with the reason and the remedy, if the node knows that it could not. A copy that does not run passes.
[[nodiscard]] Result<void> check_could_restart(const DataArchiveContext& node, const std::string& folder);

}  // namespace p2p
