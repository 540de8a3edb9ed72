// What counts as data, both in the folders of services with their own account and in those that the node can read.
#pragma once

#include <filesystem>
#include <string>

#include "launcher/launch_request.hpp"

namespace p2p::launcher {

/// False if the folder does not exist. `lost+found` does not count, because a new disk that is mounted there has it.
[[nodiscard]] inline Outcome<bool> has_files(const std::string& folder) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error))
    if (entry->path().filename() != "lost+found") return true;
  if (!error || error == std::errc::no_such_file_or_directory) return false;
  return std::unexpected(folder + ": " + error.message());
}

}  // namespace p2p::launcher
