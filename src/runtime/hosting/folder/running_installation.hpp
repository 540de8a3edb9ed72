// Whether a deployment is changing the folder of a service right now (deploy/machine/service_folders.hpp). Its files then
// seem to change, although they do not:
//
//   1. The deployment gives the unchanged files of a program a second name in the new folder, which changes their ctime.
//   2. It exchanges the folders, and the watcher notices that.
//   3. It deletes the old folder, which changes each ctime again. A start that began after step 2 would be cancelled.
//
// Threads: any; reads the disk.
#pragma once

#include <cerrno>
#include <string>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"

namespace p2p {

/// What a crash has left does not count, since nobody holds the lock then.
[[nodiscard]] inline bool is_being_installed(const UniqueFd& services, const std::string& name) {
  const auto exists = [&](const std::string& path) {
    return ::faccessat(services.get(), (".deploy/" + path).c_str(), F_OK, 0) == 0;
  };
  // In the order in which a folder moves through them.
  if (!exists("new/" + name) && !exists("swap/" + name) && !exists("new/" + name + ".old")) return false;
  const UniqueFd lock(::openat(services.get(), ".deploy/lock", O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  return lock && ::flock(lock.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

}  // namespace p2p
