#include "files/target_folder.hpp"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <fnmatch.h>

#include "files/existing_entry.hpp"
#include "files/file_names.hpp"

namespace p2p {
namespace {

/// Where the last glob, variable or command substitution begins. The $ of `print$` is none of these.
std::size_t last_expansion(const std::string& path) {
  for (std::size_t at = path.size(); at-- > 0;) {
    const auto next = static_cast<unsigned char>(path[at + 1]);
    const bool begins_name = std::isalnum(next) != 0 || next == '_' || next == '{' || next == '(';
    if (path[at] == '*' || (path[at] == '$' && begins_name)) return at;
  }
  return path.npos;
}

/// scp passes the target to a shell, so its users expect variables and globs to be expanded.
Result<void> check_unexpanded(const std::string& folder) {
  const std::size_t mark = last_expansion(folder);
  if (mark == folder.npos) return {};
  const std::string named = folder.substr(0, folder.find('/', mark));
  if (::access(named.c_str(), F_OK) == 0 || errno != ENOENT) return {};
  return fail(Errc::invalid_params,
              shown_bytes(named) +
                  ": there is no such folder, and $ and * are not expanded in a target; write the full path, "
                  "or add --literal if this is the folder's name");
}

}  // namespace

/// An existing folder is fine, and keeps its owner.
Result<void> TargetFolder::make_folder(int above, const std::string& name, const std::string& shown,
                                       mode_t mode) const {
  if (is_dry_run_) {
    if (struct stat facts{}; ::fstatat(above, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) == 0)
      return ::fstatat(above, name.c_str(), &facts, 0) == 0 ? Result<void>()
                                                            : file_failure(shown, "opening the folder");
    return ExistingEntry{above, name, shown}.check_create(owner_, false);
  }
  if (::mkdirat(above, name.c_str(), mode) != 0)
    return errno == EEXIST ? Result<void>() : file_failure(shown, "creating the folder");
  const Result<void> owned = change_attributes(above, name, owner_, shown);
  if (!owned) (void)::unlinkat(above, name.c_str(), AT_REMOVEDIR);
  return owned ? sync_folder_at(above, shown) : owned;
}

/// The kernel follows the link, so that fs.protected_symlinks applies. The path of a link that leads nowhere stays.
std::string TargetFolder::behind_links(const std::string& path) {
  const int folder = parent(path).value_or(-1);
  const std::string name = name_of_path(path);
  if (char first = 0; ::readlinkat(folder, name.c_str(), &first, 1) < 0) return path;
  const UniqueFd behind(::openat(folder, name.c_str(), O_PATH | O_CLOEXEC));
  std::error_code failure;
  const std::string found = std::filesystem::canonical(path_of_descriptor(behind.get()), failure);
  return failure ? path : found;
}

bool TargetFolder::was_requested(const CopyMessage& offer) const {
  const std::string top = offer.path.substr(0, offer.path.find('/'));
  return target_.sources.empty() || std::ranges::any_of(target_.sources, [&](const std::string& source) {
           if (means_contents(source)) return true;
           // A sender follows a source that is a link. A link here could redirect a later copy to the same target.
           if (top.empty() || (offer.op == CopyMessage::Op::link && top == offer.path)) return false;
           const std::string name = name_of_path(source);
           return top == name || ::fnmatch(name.c_str(), top.c_str(), FNM_PERIOD) == 0;
         });
}

Result<std::string> TargetFolder::place(const CopyMessage& offer) {
  const bool is_valid = offer.path.empty() ? offer.op == CopyMessage::Op::folder : is_path_below(offer.path);
  if (!is_valid || !was_requested(offer) || !file_name_.empty())
    return fail(Errc::forbidden,
                "refused " + shown_bytes(offer.path) + ": the sender offered a path that was not requested");
  if (!std::exchange(has_begun_, true))
    if (auto opened = open_root(offer); !opened) return fail(opened.error());
  const std::string path = file_name_.empty() ? joined_path(target_.subfolder, offer.path) : file_name_;
  return target_.follows_links && offer.op != CopyMessage::Op::link ? behind_links(path) : path;
}

Result<void> TargetFolder::open_root(const CopyMessage& first) {
  Result<ConfinedFolder> root = ConfinedFolder::open(target_.path);
  const bool is_file = first.op == CopyMessage::Op::file;
  if (target_.kind == CopyTarget::Kind::file && (root || !is_file))
    return fail(
        Errc::invalid_params,
        shown_bytes(target_.path) +
            (root ? ": the target is a folder, but must be a file; append a file name to the target path"
                  : ": the source is a folder; end the target with /"));
  const bool names_file =
      !root && is_file && target_.kind != CopyTarget::Kind::folder && !means_contents(target_.path);
  if (!root && !target_.is_literal)
    if (auto meant = check_unexpanded(names_file ? parent_of_path(target_.path) : target_.path); !meant)
      return meant;
  if (names_file) {
    file_name_ = name_of_path(target_.path);
    root = ConfinedFolder::open(parent_of_path(target_.path));
  } else if (!root && root.error().code() == Errc::not_found) {
    if (auto created =
            create_root(first.path.empty() && target_.subfolder.empty() ? first.mode | 0700 : 0777);
        !created || is_dry_run_)
      return created;
    root = ConfinedFolder::open(target_.path);
  }
  if (!root) return fail(root.error());
  ConfinedFolder& opened = root_.emplace(*std::move(root));
  if (target_.follows_links) opened.follow_links();
  // An offer without a path stands for the subfolder, which is then created like any other folder.
  if (target_.subfolder.empty() || first.path.empty()) return {};
  return make_folder(*opened.folder(""), target_.subfolder, full_path(target_.subfolder), 0777);
}

Result<void> TargetFolder::create_root(mode_t mode) {
  is_new_ = true;
  const std::string path = target_.path.substr(0, target_.path.find_last_not_of('/') + 1);
  Result<ConfinedFolder> above = ConfinedFolder::open(parent_of_path(path));
  if (!above) return fail(above.error());
  return make_folder(*above->folder(""), name_of_path(path), path, mode);
}

Result<int> TargetFolder::parent(const std::string& path) {
  if (!root_) return -1;
  Result<int> folder = root_->folder(parent_of_path(path));
  if (!folder && is_dry_run_ && folder.error().code() == Errc::not_found) return -1;
  return folder;
}

Result<OpenedFile> TargetFolder::open_file(const std::string& path) {
  if (!root_) return fail(Errc::not_found, shown_bytes(target_.path) + ": there is no such folder");
  return root_->open_file(path);
}

std::string TargetFolder::full_path(const std::string& path) const {
  return root_ ? root_->full_path(path) : joined_path(target_.path, path);
}

}  // namespace p2p
