// How much a disk can still take, and where temporary files go when it is full.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>

#include <sys/statvfs.h>

namespace p2p {

/// A file system in memory, which every account and every unit of the package may write to.
inline constexpr const char* memory_folder = "/dev/shm";

/// The bytes that a copy needs on a disk in order to start. With less, a running copy is not stopped for an update, a backup or a restore.
inline constexpr std::uint64_t room_to_start = std::uint64_t{16} << 20;

/// The bytes that an ordinary user can still write on the disk of `folder`. It is 0 if the disk has almost no inodes left, and
/// unlimited if it does not report its size or the folder does not exist.
[[nodiscard]] inline std::uint64_t free_room(const std::string& folder) {
  constexpr std::uint64_t least_inodes = 100;
  struct statvfs disk{};
  if (::statvfs(folder.c_str(), &disk) != 0) return UINT64_MAX;
  if (disk.f_files > 0 && disk.f_favail < least_inodes) return 0;
  return disk.f_blocks == 0 ? UINT64_MAX : std::uint64_t{disk.f_bavail} * disk.f_frsize;
}

/// Whether the temporary files of a task, of about this size, had better be in `memory_folder` than on the disk of `folder`.
[[nodiscard]] inline bool prefers_memory(const std::string& folder, std::uint64_t bytes = 0) {
  constexpr std::uint64_t reserve = std::uint64_t{64} << 20;
  const std::uint64_t on_disk = free_room(folder), in_memory = free_room(memory_folder);
  return on_disk < reserve + bytes && in_memory != UINT64_MAX && in_memory > on_disk;
}

}  // namespace p2p
