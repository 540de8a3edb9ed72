#include "files/confined_folder.hpp"

#include <cerrno>

#include <fcntl.h>

#include "base/files/file_io.hpp"
#include "files/file_names.hpp"

namespace p2p {

std::unexpected<Error> file_failure(std::string_view path, std::string_view what) {
  const bool is_missing = errno == ENOENT;
  const Error error = system_failure(path, what).error();
  return fail(is_missing ? Errc::not_found : error.code(), shown_bytes(error.message()), error.detail());
}

Result<void> sync_folder_at(int folder, std::string_view shown) {
  const UniqueFd readable(::openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return readable && ::fsync(readable.get()) != 0 && errno != EINVAL ? file_failure(shown, "syncing")
                                                                     : Result<void>();
}

Result<OpenedFile> open_regular_file(int folder, const std::string& name, int flags, std::string_view shown) {
  OpenedFile file{
      UniqueFd(::openat(folder, name.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC | flags))};
  if (!file.fd || ::fstat(file.fd.get(), &file.facts) != 0) return file_failure(shown, "reading");
  if (!S_ISREG(file.facts.st_mode)) return fail(Errc::conflict, shown_bytes(shown) + ": not a regular file");
  return file;
}

Result<ConfinedFolder> ConfinedFolder::open(const std::string& path) {
  UniqueFd root(::open(path.empty() ? "." : path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!root) return file_failure(path, "opening the folder");
  return ConfinedFolder(path, std::move(root));
}

Result<ConfinedFolder> ConfinedFolder::duplicate() const {
  UniqueFd root(::fcntl(root_.get(), F_DUPFD_CLOEXEC, 0));
  if (!root) return file_failure(path_, "opening the folder");
  ConfinedFolder same(path_, std::move(root));
  same.follows_links_ = follows_links_;
  return same;
}

Result<int> ConfinedFolder::folder(const std::string& path) {
  if (path.empty()) return root_.get();
  if (path == last_path_) return last_.get();
  if (follows_links_) {
    UniqueFd found(::openat(root_.get(), path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!found) return file_failure(full_path(path), "opening the folder");
    last_path_ = path;
    last_ = std::move(found);
    return last_.get();
  }
  if (!is_path_below(path)) return fail(Errc::forbidden, shown_bytes(path) + ": the path leaves its folder");
  UniqueFd reached;
  for (std::size_t begin = 0; begin < path.size();) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    const std::string name = path.substr(begin, end - begin), shown = full_path(path.substr(0, end));
    UniqueFd next(::openat(reached ? reached.get() : root_.get(), name.c_str(),
                           O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!next && errno == ENOTDIR)
      return fail(Errc::conflict,
                  shown_bytes(shown) + ": not a folder; symbolic links in a tree are not followed");
    if (!next) return file_failure(shown, "opening the folder");
    reached = std::move(next);
    begin = end + 1;
  }
  last_path_ = path;
  last_ = std::move(reached);
  return last_.get();
}

Result<OpenedFile> ConfinedFolder::open_file(const std::string& path) {
  const Result<int> parent = folder(parent_of_path(path));
  if (!parent) return fail(parent.error());
  return open_regular_file(*parent, name_of_path(path), O_NOFOLLOW, full_path(path));
}

std::string ConfinedFolder::full_path(std::string_view path) const {
  return path.starts_with('/') ? std::string(path) : joined_path(path_, path);
}

}  // namespace p2p
