// ConfinedFolder: an open folder, below which paths are resolved without following a symbolic link. So whatever is in
// the folder, or is put there meanwhile, a path cannot lead out of it.
//
// Threads: one at a time. Limits: it holds two descriptors.
#pragma once

#include <string>

#include <sys/stat.h>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

/// Like system_failure, for a path of any bytes. The code is not_found when the file does not exist.
[[nodiscard]] std::unexpected<Error> file_failure(std::string_view path, std::string_view what);

[[nodiscard]] inline std::string path_of_descriptor(int fd) { return "/proc/self/fd/" + std::to_string(fd); }
/// Makes the names in a folder durable, if it is readable.
[[nodiscard]] Result<void> sync_folder_at(int folder, std::string_view shown);

struct OpenedFile {
  UniqueFd fd;
  struct stat facts{};
};
/// For reading. It never blocks, and refuses all but a regular file. `flags`: O_NOFOLLOW or 0.
[[nodiscard]] Result<OpenedFile> open_regular_file(int folder, const std::string& name, int flags,
                                                   std::string_view shown);

class ConfinedFolder {
 public:
  /// Links in `path` itself are followed, because the user has named it. Empty: the working directory.
  [[nodiscard]] static Result<ConfinedFolder> open(const std::string& path);

  /// Ends the confinement, for --follow-links: paths may then pass through links, or be absolute.
  void follow_links() noexcept { follows_links_ = true; }

  /// The same folder, for another thread.
  [[nodiscard]] Result<ConfinedFolder> duplicate() const;

  /// An O_PATH descriptor of a folder below, which is valid until the next call. Empty: this folder.
  [[nodiscard]] Result<int> folder(const std::string& path);
  [[nodiscard]] Result<OpenedFile> open_file(const std::string& path);
  /// The path as the user would write it.
  [[nodiscard]] std::string full_path(std::string_view path) const;

 private:
  ConfinedFolder(std::string path, UniqueFd root) : path_(std::move(path)), root_(std::move(root)) {}

  std::string path_, last_path_;
  UniqueFd root_, last_;
  bool follows_links_ = false;
};

}  // namespace p2p
