#include "base/files/read_only_mount.hpp"

#include <fcntl.h>
#include <linux/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace p2p {

/// statx() of glibc 2.28 does not know mount ids.
bool is_on_read_only_mount(int file) {
  struct statvfs mount{};
  struct statx place{}, root{};
  return ::fstatvfs(file, &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0 &&
         ::syscall(SYS_statx, file, "", AT_EMPTY_PATH, STATX_MNT_ID, &place) == 0 &&
         ::syscall(SYS_statx, AT_FDCWD, "/", 0, STATX_MNT_ID, &root) == 0 &&
         place.stx_mnt_id != root.stx_mnt_id;
}

}  // namespace p2p
