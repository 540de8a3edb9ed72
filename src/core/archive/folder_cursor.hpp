// FolderCursor: finds the entries below a folder for openat and its kin. It keeps the last entry's parent open, so for a sorted
// list of paths the kernel looks up one name each instead of a whole path.
//
//   const auto [parent, name] = cursor.find("lib/util/text.py");
//   ::openat(parent, name, O_RDONLY);
//
// Threads: one at a time.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include <fcntl.h>

#include "base/files/unique_fd.hpp"

namespace p2p {

class FolderCursor {
 public:
  struct Place {
    int parent = -1;             ///< valid until the next `find`
    const char* name = nullptr;  ///< points into the path
  };

  explicit FolderCursor(const std::filesystem::path& folder) : root_(::open(folder.c_str(), open_flags)) {}

  /// If not, errno says why after the constructor.
  [[nodiscard]] bool is_open() const noexcept { return static_cast<bool>(root_); }

  /// If the parent cannot be opened, the result has the whole path, so that its use fails with the right error.
  [[nodiscard]] Place find(const std::string& path) {
    const std::size_t slash = path.rfind('/');
    if (slash == path.npos) return {root_.get(), path.empty() ? "." : path.c_str()};
    if (!parent_ || std::string_view(path).substr(0, slash) != parent_path_) {
      parent_path_ = path.substr(0, slash);
      parent_ = UniqueFd(::openat(root_.get(), parent_path_.c_str(), open_flags));
    }
    if (!parent_) return {root_.get(), path.c_str()};
    return {parent_.get(), path.c_str() + slash + 1};
  }

 private:
  static constexpr int open_flags = O_PATH | O_DIRECTORY | O_CLOEXEC;

  UniqueFd root_, parent_;
  std::string parent_path_;
};

}  // namespace p2p
