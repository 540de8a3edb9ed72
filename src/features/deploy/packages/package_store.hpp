// PackageStore: the packages that this machine has, as files in the state directory, which several nodes may share. A
// package is complete once its content has been checked against its hash. It is kept in the form in which it has arrived:
// whole, from pieces that are added one after the other, or in chunks (deploy/chunks).
//
//   HASH.tar    a complete package. Its time says when it was needed last, or until when it is shared
//   HASH.part   the beginning of one
//   HASH.index  a complete package in chunks. Its time says the same
//   chunks/     the chunks of those, and of unfinished transfers
//
// Threads: any, also in several processes; reads and writes the disk.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "archive/package.hpp"
#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "deploy/chunks/chunked_packages.hpp"

namespace p2p {

class PackageStore {
 public:
  /// A package that no installed version needs is removed after this time: a rollout may need it on other nodes.
  static constexpr std::chrono::hours unneeded_time{24};

  struct Progress {
    std::uint64_t size = 0;      ///< of the whole package; 0: not known yet
    std::uint64_t received = 0;  ///< bytes that are here
    bool complete = false;
  };

  /// `directory` exists and is private.
  explicit PackageStore(std::filesystem::path directory, std::uint64_t max_bytes = max_package_bytes)
      : directory_(std::move(directory)), chunked_(directory_), max_bytes_(max_bytes) {}

  [[nodiscard]] std::uint64_t max_bytes() const noexcept { return max_bytes_; }
  [[nodiscard]] Progress progress(std::string_view hash) const;
  [[nodiscard]] bool has(std::string_view hash) const { return progress(hash).complete; }

  /// Adds a piece that begins at `offset`. Bytes that are here already are skipped. `size`: of the whole package; 0
  /// when the sender has not said it, which limits it to `small_package_bytes`.
  /// Errors: conflict when the bytes before it are missing; invalid_request when the
  /// whole does not have this hash, which begins anew; too_large; unavailable when the disk is full, which discards
  /// the earlier pieces too.
  [[nodiscard]] Result<Progress> add(std::string_view hash, std::uint64_t offset, std::string_view piece,
                                     std::uint64_t size) const;
  /// Up to package_piece bytes of a complete package, fewer at its end; not_found when it is not here.
  [[nodiscard]] Result<std::string> read(std::string_view hash, std::uint64_t offset) const;
  /// Opens a package, checked against its hash and listed. A damaged one is removed: not_found.
  [[nodiscard]] Result<ArchiveFile> load(std::string_view hash,
                                         FileHashes hashes = FileHashes::omitted) const;

  /// Completes a package if all chunks of `index` are here. Otherwise it returns the numbers of those that are missing.
  /// Errors: invalid_request when they do not have this hash; those of `list_package`; unavailable when the disk is full.
  [[nodiscard]] Result<std::vector<std::size_t>> assemble(std::string_view hash, const ChunkIndex& index,
                                                          FileHashes hashes) const;
  /// unavailable when the disk is full, which discards the chunks of all unfinished transfers.
  [[nodiscard]] Result<void> add_chunks(const std::string& owner,
                                        const std::vector<CompressedChunk>& chunks) const;
  /// The index of a complete package, as nodes exchange it; empty if the package is kept whole. not_found when it is not here.
  [[nodiscard]] Result<std::string> read_index(std::string_view hash) const;
  /// A batch that begins with the requested chunks; not_found unless the package has that index here.
  [[nodiscard]] Result<std::string> read_chunks(std::string_view hash, const ChunkRequest& request) const;

  /// unavailable if so many bytes more would leave too little room for the node's own state.
  [[nodiscard]] Result<void> check_room(std::uint64_t bytes) const;

  void discard(std::string_view hash) const;
  /// Keeps a complete package at least until then. Meanwhile any node of the cluster may read it.
  [[nodiscard]] Result<void> share(std::string_view hash, WallTime until) const;
  [[nodiscard]] bool is_shared(std::string_view hash, WallTime at) const;
  /// Keeps these packages for another `unneeded_time`, and removes what nobody has needed for so long.
  void keep(const std::vector<std::string>& needed, WallTime now) const;

 private:
  [[nodiscard]] std::filesystem::path complete_file(std::string_view hash) const;
  /// The file whose time counts: the archive or the index.
  [[nodiscard]] std::filesystem::path timed_file(std::string_view hash) const;
  [[nodiscard]] std::filesystem::path partial_file(std::string_view hash) const;
  [[nodiscard]] Result<Progress> finish(std::string_view hash, int part, std::uint64_t size,
                                        bool is_size_known) const;
  [[nodiscard]] Result<ArchiveFile> load_chunked(std::string_view hash, FileHashes hashes) const;
  void remove_unused_chunks(WallTime stored_before) const;

  std::filesystem::path directory_;
  ChunkedPackages chunked_;
  std::uint64_t max_bytes_;
};

}  // namespace p2p
