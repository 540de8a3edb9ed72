// TargetFolder: decides where the entries of a copy go, and refuses those that the user has not asked for. The sender
// may be a hostile node, so every path is checked, and resolved in a ConfinedFolder.
//
// Threads: one at a time.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "files/confined_folder.hpp"
#include "files/copy_message.hpp"
#include "files/file_attributes.hpp"

namespace p2p {

struct CopyTarget {
  enum class Kind {
    any,     ///< a single file gets this name, unless it is that of a folder
    folder,  ///< it is created if only its last part is missing
    file
  };
  std::string path;
  Kind kind = Kind::any;
  std::string subfolder{};  ///< if set, entries go into this folder inside `path`
  /// The sources that were requested. Entries with other names are refused. Empty: the sender is trusted.
  std::vector<std::string> sources{};
  bool follows_links =
      false;                ///< with `sources`, only for Kind::file: the sender could plant links in a folder
  bool is_literal = false;  ///< a folder with $ or * in its name may be created
};

class TargetFolder {
 public:
  /// `owner`: of the folders that it creates.
  TargetFolder(CopyTarget target, bool is_dry_run, const WantedAttributes& owner = {})
      : target_(std::move(target)), owner_(owner), is_dry_run_(is_dry_run) {}

  /// The path of an offered entry below the root; empty for the root itself. The first call opens or creates the root.
  /// An error ends the copy.
  [[nodiscard]] Result<std::string> place(const CopyMessage& offer);
  /// The folder that contains a placed path, valid until the next call. In a dry run -1 when it does not exist yet.
  [[nodiscard]] Result<int> parent(const std::string& path);
  [[nodiscard]] Result<OpenedFile> open_file(const std::string& path);
  [[nodiscard]] std::string full_path(const std::string& path) const;
  /// Null before the first `place`, and in a dry run when the root is missing.
  [[nodiscard]] ConfinedFolder* root() noexcept { return root_ ? &*root_ : nullptr; }
  /// Whether the root was missing.
  [[nodiscard]] bool is_new() const noexcept { return is_new_; }

 private:
  [[nodiscard]] bool was_requested(const CopyMessage& offer) const;
  [[nodiscard]] Result<void> open_root(const CopyMessage& first);
  [[nodiscard]] Result<void> create_root(mode_t mode);
  [[nodiscard]] Result<void> make_folder(int above, const std::string& name, const std::string& shown,
                                         mode_t mode) const;
  [[nodiscard]] std::string behind_links(const std::string& path);

  const CopyTarget target_;
  const WantedAttributes owner_;
  const bool is_dry_run_;
  bool has_begun_ = false, is_new_ = false;
  std::optional<ConfinedFolder> root_;  // none in a dry run when it is missing
  std::string file_name_;               // if the target is a single file
};

}  // namespace p2p
