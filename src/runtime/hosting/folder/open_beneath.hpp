// Opens files of the services folder safely: relative to an open folder, and never outside of it.
//
// Threads: any.
#pragma once

#include <string>

#include "base/files/unique_fd.hpp"

namespace p2p {

/// Opens a folder by its path and follows links. Only for the services folder itself, whose path is checked
/// separately (folder_check.hpp).
[[nodiscard]] UniqueFd open_folder(const std::string& path);
/// Opens `relative` ("." or "a/b") below `folder`. On failure errno is set, to ELOOP for a symbolic link.
[[nodiscard]] UniqueFd open_beneath(const UniqueFd& folder, const std::string& relative, int flags);

/// Where `relative` leads when symbolic links are followed.
struct LinkTarget {
  std::string path;    ///< absolute; as written in the link when it does not exist
  std::string inside;  ///< the same relative to `folder`, without links; empty when it is not below it
  int error = 0;       ///< errno: ENOENT, ELOOP, ...
};
[[nodiscard]] LinkTarget follow_links(const UniqueFd& folder, const std::string& relative);
/// As open_beneath, but a link whose target is below `folder` is followed. Check the folders on the way first: who can
/// write there chooses what is opened.
[[nodiscard]] UniqueFd open_following(const UniqueFd& folder, const std::string& relative, int flags);

}  // namespace p2p
