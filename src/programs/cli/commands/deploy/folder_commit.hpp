// The git commit that a package was made from, for the list of a service's recent deployments. It is no part of the package.
//
// Git runs none of the programs that a repository's configuration names, and writes nothing. The Python client's
// folder_commit.py follows the same rules.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "cli/cli_context.hpp"

namespace p2p {

/// Adds it to the `body` of a deployment, or prints why it cannot be read. The deployment does not depend on it.
/// `left_out`: as in Package; changes to those files do not count.
void add_folder_commit(CliContext& cli, const std::filesystem::path& folder,
                       const std::vector<std::string>& left_out, Value& body);

}  // namespace p2p
