// Refuses to deploy a `.env` file or a private key that git ignores. Its author has kept it out of the repository, and may
// not know that a package has it. The Python client's secret_files.py follows the same rules.
#pragma once

#include <filesystem>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

/// Also fails if the package has such a file, in a checkout, and git cannot tell whether it ignores it.
[[nodiscard]] Result<void> check_ignored_secrets(const Clock& clock, const std::filesystem::path& folder);

}  // namespace p2p
