// The git commit that a package was made from, for the list of a service's recent deployments. It is no part of the package.
//
// Git runs none of the programs that a repository's configuration names, and writes nothing. The Python client's
// folder_commit.py follows the same rules.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "cli/cli_context.hpp"

namespace p2p {

struct FolderCommit {
  std::string hash;
  bool is_dirty = false;  ///< a file that belongs in the package is changed, deleted or untracked
};

/// None if the folder is in no checkout, or if the commit has none of its files. An error if git is missing or fails.
/// `left_out`: as in Package; changes to those files do not count. `file` is that of --file, or empty.
[[nodiscard]] Result<std::optional<FolderCommit>> read_folder_commit(const std::filesystem::path& folder,
                                                                     std::vector<std::string> left_out,
                                                                     const std::string& file);

/// Adds it to the `body` of a deployment, or prints why it cannot be read. The deployment does not depend on it.
void add_folder_commit(CliContext& cli, const std::filesystem::path& folder,
                       const std::vector<std::string>& left_out, Value& body);
/// Whether the writer that has made this response to a dry run accepts a commit. Earlier releases refuse it.
[[nodiscard]] inline bool accepts_commit(const Value& plan) { return plan["recent"].is_array(); }

}  // namespace p2p
