// remove_tree: deletes a folder in which a service has run. Unlike remove_all, it also deletes read-only subfolders,
// such as Go's module cache. It follows no symbolic links.
#pragma once

#include <filesystem>

namespace p2p {

inline void remove_tree(const std::filesystem::path& folder, std::error_code& error) {
  namespace fs = std::filesystem;
  fs::remove_all(folder, error);
  if (std::error_code ignored; !error || !fs::is_directory(fs::symlink_status(folder, ignored))) return;
  fs::permissions(folder, fs::perms::owner_all, error);
  for (fs::recursive_directory_iterator entry(folder, error), end; entry != end; entry.increment(error))
    if (fs::is_directory(entry->symlink_status(error)))
      fs::permissions(entry->path(), fs::perms::owner_all, error);
  fs::remove_all(folder, error);
}

}  // namespace p2p
