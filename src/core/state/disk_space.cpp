#include "state/disk_space.hpp"

#include <cerrno>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

namespace p2p {

DiskSpace DiskSpace::of(const std::filesystem::path& path) {
  struct statvfs disk{};
  DiskSpace space;
  if (::statvfs(path.c_str(), &disk) != 0) return space;
  if (disk.f_files > 0) space.inodes = disk.f_favail;
  if (disk.f_blocks == 0) return space;
  space.total = disk.f_blocks * disk.f_frsize;
  space.available = disk.f_bavail * disk.f_frsize;
  return space;
}

bool allocate_blocks(int file, std::uint64_t offset, std::uint64_t bytes) {
  while (::fallocate(file, FALLOC_FL_KEEP_SIZE, static_cast<off_t>(offset), static_cast<off_t>(bytes)) != 0)
    if (errno != EINTR) return errno != ENOSPC && errno != EDQUOT;
  return true;
}

std::uint64_t allocated_bytes(int file) {
  struct stat facts{};
  return ::fstat(file, &facts) == 0 ? static_cast<std::uint64_t>(facts.st_blocks) * S_BLKSIZE : 0;
}

void release_unused_blocks(int file) {
  struct stat facts{};
  if (::fstat(file, &facts) != 0) return;
  [[maybe_unused]] const int released = ::ftruncate(file, facts.st_size);  // a failure only wastes them
}

}  // namespace p2p
