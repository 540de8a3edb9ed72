// The files without which a service is not the same one: its program and its service.toml. Editors and rsync may
// move such a file away for a moment before they write the new one.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "framework/service_settings.hpp"
#include "hosting/folder/folder_listing.hpp"

namespace p2p {

/// Those of `files`, the files of a service's folder.
[[nodiscard]] std::vector<std::string> main_files(const std::vector<std::string>& files,
                                                  const ServiceSettings& settings);

/// The first of `needed` that is missing, or "folder"; empty when nothing is. A program that another one has replaced,
/// as main.py does with main.cpp, is not missing.
[[nodiscard]] std::string missing_main_file(const std::vector<std::string>& needed, const FolderListing& now);

}  // namespace p2p
