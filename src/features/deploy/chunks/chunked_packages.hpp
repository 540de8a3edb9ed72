// ChunkedPackages: the packages that this machine keeps as an index, HASH.index, and chunks that versions share. An index is
// written only when all its chunks are on the disk, and the whole has been checked against the hash. PackageStore is the
// only user.
//
// Threads: any, also in several processes; reads and writes the disk. Copies share what has been verified.
#pragma once

#include <deque>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "archive/package_listing.hpp"
#include "deploy/chunks/chunk_store.hpp"

namespace p2p {

class ChunkedPackages {
 public:
  explicit ChunkedPackages(const std::filesystem::path& directory)
      : directory_(directory), chunks_(directory / "chunks") {}

  [[nodiscard]] const ChunkStore& chunks() const noexcept { return chunks_; }
  [[nodiscard]] std::filesystem::path index_file(std::string_view hash) const;
  /// not_found when it is missing or damaged.
  [[nodiscard]] Result<ChunkIndex> index(std::string_view hash) const;

  /// The archive of `index`, checked against `hash` and listed. Errors: not_found when a chunk is missing, or was damaged and
  /// has been removed; invalid_request when sound chunks make something else.
  ///
  /// One deployment opens its package several times. So the result is kept until a file of a chunk changes, other packages
  /// displace it, or `forget_verified` is called.
  [[nodiscard]] Result<ArchiveFile> verify(std::string_view hash, const ChunkIndex& index,
                                           FileHashes hashes) const;
  void forget_verified() const;

  /// The caller of these two holds the lock of the directory, so that no chunk is removed from under a new index.
  [[nodiscard]] Result<void> write_index(std::string_view hash, const ChunkIndex& index) const;
  void remove_unused_chunks(WallTime stored_before) const;

 private:
  struct Verified {
    std::string hash, stamp;
    ArchiveFile archive;
  };
  struct Memory {
    std::mutex mutex;
    std::deque<Verified> latest;
  };

  std::filesystem::path directory_;
  ChunkStore chunks_;
  std::shared_ptr<Memory> memory_ = std::make_shared<Memory>();
};

}  // namespace p2p
