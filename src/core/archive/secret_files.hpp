// Finds the files of a package that look like secrets: `.env` files and private keys. The Python client's secret_files.py
// follows the same rules; a test compares both.
//
// Threads: any; reads the disk.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "archive/package.hpp"

namespace p2p {

/// Their paths in the package, sorted. A file that `.deployignore` includes with a `!` rule is not among them.
[[nodiscard]] Result<std::vector<std::string>> find_secret_files(const std::filesystem::path& folder);

/// What `pack_folder` would pack, without reading any file.
[[nodiscard]] Result<std::vector<PackageEntry>> list_unread_entries(const std::filesystem::path& folder);

}  // namespace p2p
