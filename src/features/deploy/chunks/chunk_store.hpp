// ChunkStore: the chunks of this machine's packages, one compressed file each: OWNER/ID. A file gets its name only when it is
// on the disk, and is never written again.
//
// Packages share chunks only if they have the same owner: the user who has uploaded them, or all administrators. Otherwise
// anyone who may deploy could learn from the missing chunks, or from the time or the size of a transfer, whether another
// person's package contains a guessed file.
//
// Threads: any, also in several processes; reads and writes the disk. PackageStore keeps `remove_unused` apart from the
// registration of an index.
#pragma once

#include <filesystem>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "archive/archive_file.hpp"
#include "base/time/clock.hpp"
#include "deploy/chunks/chunk_batch.hpp"
#include "deploy/chunks/chunk_index.hpp"

namespace p2p {

class ChunkStore {
 public:
  /// Its parent exists and is private.
  explicit ChunkStore(std::filesystem::path directory) : directory_(std::move(directory)) {}

  /// unavailable when the disk is full.
  [[nodiscard]] Result<void> add(const std::string& owner, const std::vector<CompressedChunk>& chunks) const;
  /// The numbers of the chunks that are not here, or not readable. One that occurs several times is named once.
  [[nodiscard]] std::vector<std::size_t> missing(const ChunkIndex& index) const;
  /// A batch with as many of these as fit, in this order. Errors as for reading what `open` returns.
  [[nodiscard]] Result<std::string> read_batch(const std::string& owner, std::span<const ChunkId> ids) const;

  /// The package's archive, which is not checked. Reading it fails with not_found at a missing chunk, or at a
  /// damaged one, which is removed.
  [[nodiscard]] ArchiveFile open(const ChunkIndex& index) const;
  /// Changes when one of the files of these chunks does.
  [[nodiscard]] std::string stamp(const ChunkIndex& index) const;
  /// Makes the names of the owner's chunks survive a power cut.
  [[nodiscard]] Result<void> sync_names(const std::string& owner) const;

  /// Deletes the chunks of `index` whose content does not match their names.
  void remove_damaged(const ChunkIndex& index) const;
  /// Deletes what was stored before that time and is not in `used`, which holds paths as `path_of` makes them.
  void remove_unused(const std::set<std::string>& used, WallTime before) const;
  [[nodiscard]] std::string path_of(const std::string& owner, const ChunkId& id) const;

 private:
  std::filesystem::path directory_;
};

}  // namespace p2p
