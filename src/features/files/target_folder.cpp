#include "files/target_folder.hpp"

#include <algorithm>
#include <cerrno>

#include <fcntl.h>
#include <fnmatch.h>

#include "files/file_names.hpp"

namespace p2p {
namespace {

/// An existing folder is fine.
Result<void> make_target_folder(int parent, const std::string& name, std::string_view shown,
                                mode_t mode = 0777) {
  if (::mkdirat(parent, name.c_str(), mode) != 0)
    return errno == EEXIST ? Result<void>() : file_failure(shown, "creating the folder");
  const UniqueFd readable(::openat(parent, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return readable && ::fsync(readable.get()) != 0 && errno != EINVAL ? file_failure(shown, "syncing")
                                                                     : Result<void>();
}

}  // namespace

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
  if (!file_name_.empty()) return file_name_;
  return joined_path(target_.subfolder, offer.path);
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
  if (!root && is_file && target_.kind != CopyTarget::Kind::folder && !means_contents(target_.path)) {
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
  // An offer without a path stands for the subfolder, which is then created like any other folder.
  if (target_.subfolder.empty() || first.path.empty() || is_dry_run_) return {};
  return make_target_folder(*opened.folder(""), target_.subfolder, full_path(target_.subfolder));
}

Result<void> TargetFolder::create_root(mode_t mode) {
  is_new_ = true;
  const std::string path = target_.path.substr(0, target_.path.find_last_not_of('/') + 1);
  Result<ConfinedFolder> above = ConfinedFolder::open(parent_of_path(path));
  if (!above) return fail(above.error());
  if (!is_dry_run_) return make_target_folder(*above->folder(""), name_of_path(path), path, mode);
  if (::faccessat(*above->folder(""), ".", W_OK, AT_EACCESS) != 0)
    return file_failure(path, "creating the folder");
  return {};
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
