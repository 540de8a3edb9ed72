#include "root_helper/working_folder.hpp"

#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>

namespace p2p::root_helper {
namespace {

constexpr const char* private_mounts = "/run/p2p-admin-tmp/";

UniqueFd open_folder(const std::string& path) {
  return UniqueFd(::open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
}

bool is_same_folder(const UniqueFd& folder, int callers) {
  struct stat real{}, seen{};
  return folder && ::fstat(folder.get(), &real) == 0 && ::fstat(callers, &seen) == 0 &&
         real.st_dev == seen.st_dev && real.st_ino == seen.st_ino;
}

/// Keeps other helpers from removing a mount before it is in use.
UniqueFd lock_private_mounts() {
  UniqueFd lock(::open(private_mounts, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return lock && ::flock(lock.get(), LOCK_EX) == 0 ? std::move(lock) : UniqueFd();
}

Outcome<UniqueFd> open_through_mount(const std::filesystem::path& kept, const std::string& below) {
  const std::string above = private_mounts + kept.filename().native(), point = above + "/tmp",
                    source = kept / "tmp";
  (void)::mkdir(private_mounts, 0700);
  const UniqueFd lock = lock_private_mounts();
  const auto make = [](const std::string& path) {
    return ::mkdir(path.c_str(), 0700) == 0 || errno == EEXIST;
  };
  if (!lock || !make(above) || !make(point) ||
      (!is_same_folder(open_folder(point), open_folder(source).get()) &&
       ::mount(source.c_str(), point.c_str(), nullptr, MS_BIND | MS_REC, nullptr) != 0))
    return errno_failure(
        "the command was not run; use `cd /` first, because the caller's private folder cannot be mounted "
        "at " +
        point);
  return open_folder(point + below);
}

/// systemd keeps the /tmp of a sandbox in /tmp/systemd-private-*/tmp, and likewise /var/tmp.
Outcome<UniqueFd> open_outside_sandbox(const std::string& path, int callers) {
  const std::string top = path.starts_with("/var/") ? "/var/tmp" : "/tmp";
  std::error_code error;
  if ((path + '/').starts_with(top + '/'))
    for (std::filesystem::directory_iterator entry(top, error), end; !error && entry != end;
         entry.increment(error)) {
      const std::filesystem::path& kept = entry->path();
      const std::string below = path.substr(top.size());
      if (struct stat facts{}; kept.filename().native().starts_with("systemd-private-") &&
                               ::lstat(kept.c_str(), &facts) == 0 && facts.st_uid == 0 &&
                               is_same_folder(open_folder(kept.native() + "/tmp" + below), callers))
        return open_through_mount(kept, below);
    }
  UniqueFd folder = open_folder(path);
  if (!folder && errno != ENOENT) return errno_failure("working directory " + in_quotes(path));
  return folder;
}

}  // namespace

Outcome<UniqueFd> open_real_folder(const std::string& path, int callers) {
  Outcome<UniqueFd> folder = open_outside_sandbox(path, callers);
  if (!folder || is_same_folder(*folder, callers)) return folder;
  return std::unexpected("working directory " + in_quotes(path) +
                         ": it is private to the caller's sandbox, so the command was not run; change to "
                         "another folder first, for example with `cd /`");
}

void unmount_private_folders() {
  const UniqueFd lock = lock_private_mounts();
  std::error_code error;
  for (std::filesystem::directory_iterator entry(private_mounts, error), end; lock && !error && entry != end;
       entry.increment(error)) {
    const std::string point = entry->path() / "tmp";
    (void)::umount2(point.c_str(), UMOUNT_NOFOLLOW);  // fails while it is in use
    (void)::rmdir(point.c_str());
    (void)::rmdir(entry->path().c_str());
  }
}

}  // namespace p2p::root_helper
