// What counts as data, both in the folders of services with their own account and in those that the node can read.
#pragma once

#include <filesystem>
#include <string>

#include "launcher/launch_request.hpp"

namespace p2p::launcher {

inline constexpr const char* lost_and_found_name = "lost+found";  ///< a new disk that is mounted there has it
inline constexpr const char* restore_folder_name = ".p2p-restore";  ///< where `service restore` works

/// For a name at the top of a data folder.
[[nodiscard]] inline bool is_data(std::string_view name) {
  return name != lost_and_found_name && name != restore_folder_name;
}

/// False if the folder does not exist. Sockets and pid files do not count, because a program deletes them when it stops.
[[nodiscard]] inline Outcome<bool> has_files(const std::string& folder) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    std::error_code vanished;
    const std::filesystem::path name = entry->path().filename();
    if (is_data(name.native()) && name.extension() != ".pid" && !entry->is_socket(vanished)) return true;
  }
  if (!error || error == std::errc::no_such_file_or_directory) return false;
  return std::unexpected(folder + ": " + error.message());
}

}  // namespace p2p::launcher
