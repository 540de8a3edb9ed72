// DiskSpace: how much room a file system has, and from when on a node treats it as low or full.
//
// Threads: any; `of` and `allocate_blocks` block.
#pragma once

#include <algorithm>
#include <cstdint>
#include <filesystem>

namespace p2p {

struct DiskSpace {
  static constexpr std::uint64_t unlimited = std::uint64_t{1} << 60;

  std::uint64_t total = unlimited;
  std::uint64_t available = unlimited;  ///< to this user
  std::uint64_t inodes = unlimited;     ///< likewise

  /// What a file system does not report is unlimited.
  [[nodiscard]] static DiskSpace of(const std::filesystem::path& path);

  /// The size of a reserve here. It is `usual` from 512 MiB on, and shrinks with the disk to `least`.
  [[nodiscard]] std::uint64_t scaled(std::uint64_t usual, std::uint64_t least) const {
    constexpr std::uint64_t usual_disk = std::uint64_t{512} << 20;
    return std::max(least, usual * std::min(total, usual_disk) / usual_disk);
  }
  /// With less available, space is low.
  [[nodiscard]] std::uint64_t low_mark() const { return std::min(total / 8, std::uint64_t{1} << 30); }
  /// Whether writes that can wait must leave the rest to others.
  [[nodiscard]] bool is_nearly_full() const {
    return available < std::min(total / 32, std::uint64_t{16} << 20);
  }
};

/// Allocates a range of a file without changing its size, so that writing there succeeds on a full disk. Truncating the
/// file releases it. False, with errno, only for lack of space; a file system that cannot allocate ahead does nothing.
[[nodiscard]] bool allocate_blocks(int file, std::uint64_t offset, std::uint64_t bytes);
/// Including the blocks beyond the file's end.
[[nodiscard]] std::uint64_t allocated_bytes(int file);
/// Releases the blocks beyond the file's end.
void release_unused_blocks(int file);

}  // namespace p2p
