// The runner of a program as a plain child of the node. No systemd cleans up after it, so it consists of two processes.
// If either is killed, the other ends the program and its descendants, and removes the secret files.
#pragma once

#include <string>

#include "base/result.hpp"

namespace p2p {

/// Returns an exit status, in both processes.
[[nodiscard]] Result<int> run_as_child(const std::string& directory, const std::string& socket);

/// For the runner of a task, which outlives the node. Returns in a new process that is not the node's child; this one exits.
[[nodiscard]] Result<void> leave_node();

}  // namespace p2p
