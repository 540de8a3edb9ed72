// The state directory that `backup` and `restore` work on, and the user it belongs to.
//
// Root acts as that user while it works in the directory. So new files get the right owner, and links that the user has
// put there cannot lead root to other files.
#pragma once

#include <filesystem>
#include <string>

#include <sys/types.h>

#include "base/result.hpp"

namespace p2p::backup {

/// `configured`, unless that is the default and root is on a machine whose node comes from the package.
[[nodiscard]] std::filesystem::path find_state_dir(const std::string& configured, bool is_default);

/// Creates the package's state directory for its user, as systemd would at the first start. Does nothing for other
/// directories, other users than root, or a directory that is in use.
[[nodiscard]] Result<void> prepare_packaged_state_dir(const std::filesystem::path& folder);

/// Whether the accounts of this machine's services belong with this state directory, which is not so for a copy that someone
/// only looks into. `is_named`: by --state-dir.
[[nodiscard]] bool is_state_of_package(const std::filesystem::path& folder, bool is_named);

/// While it lives, a process of root has the effective user and group of the folder's owner; if the folder is missing,
/// those of its nearest parent.
class ActingAsOwner {
 public:
  explicit ActingAsOwner(const std::filesystem::path& folder);
  ActingAsOwner(const ActingAsOwner&) = delete;
  ActingAsOwner& operator=(const ActingAsOwner&) = delete;
  ~ActingAsOwner();

  /// An error when the change has failed, or the folder belongs to another user and this is not root.
  [[nodiscard]] const Result<void>& status() const noexcept { return status_; }

 private:
  Result<void> status_;
  bool was_root_;
  gid_t group_;
};

}  // namespace p2p::backup
