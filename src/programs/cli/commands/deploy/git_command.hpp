// Asks git about a service's folder. Git runs none of the programs that a repository's configuration names, and writes
// nothing. The Python client's git_command.py follows the same rules.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

/// Its output. Exit status 1 is no error: it means that a query has found nothing.
[[nodiscard]] Result<std::string> run_git(const Clock& clock, const std::filesystem::path& folder,
                                          const std::vector<std::string>& words);

/// `folder` is a canonical path.
[[nodiscard]] bool is_below_checkout(std::filesystem::path folder);

}  // namespace p2p
