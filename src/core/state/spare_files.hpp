// SpareFiles: hidden files of a folder whose blocks are allocated in advance. On a full disk one of them is renamed to the
// file that is needed. That takes neither a block nor an inode, so a program that keeps filling the disk cannot get there
// first. Each folder has its own, because deleting one also makes room for a name in a folder that cannot grow.
//
// Threads: any; the functions block, and lock the folder as StateDir does.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string_view>
#include <utility>

#include "base/result.hpp"

namespace p2p {

class SpareFiles {
 public:
  explicit SpareFiles(std::filesystem::path folder) : folder_(std::move(folder)) {}

  /// Creates those that are missing, unless the disk is nearly full. A small disk gets fewer and smaller ones.
  void refill(std::uint64_t count, std::uint64_t bytes) const;

  /// Makes `path` an empty file with room for at least `bytes`. False when no such file is left.
  [[nodiscard]] bool take(const std::filesystem::path& path, std::uint64_t bytes = 0) const;

  /// Returns `attempt`, the result of replacing `path` by `text`, unless that has failed on a full disk and succeeds with
  /// a spare file, atomically and durably. The old file becomes a spare one, so repeating this uses up no more. Line
  /// feeds may follow `text`, since shortening a file would release its blocks.
  [[nodiscard]] Result<void> retry(Result<void> attempt, const std::filesystem::path& path,
                                   std::string_view text) const;

 private:
  std::filesystem::path folder_;
};

}  // namespace p2p
