// ArchiveFile: the bytes of an archive, read in pieces from an open file, from memory or from a function. Copies share them,
// and what has been found out about them, so the bytes must not change.
//
// Threads: any. The file's offset is not used.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

struct PackageListing;

class ArchiveFile {
 public:
  using Reader = std::function<Result<std::string>(std::uint64_t offset, std::size_t max_bytes)>;

  ArchiveFile(std::string bytes = {});  // NOLINT(google-explicit-constructor)
  explicit ArchiveFile(UniqueFd file);
  ArchiveFile(std::uint64_t size, Reader reader);

  [[nodiscard]] std::uint64_t size() const { return state_->size; }
  /// Fewer bytes at the end.
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t max_bytes) const;

  /// Null until the archive has been listed (package_listing.hpp).
  [[nodiscard]] std::shared_ptr<const PackageListing> known_listing() const;
  void remember(std::shared_ptr<const PackageListing> listing) const;

 private:
  struct State {
    std::uint64_t size = 0;
    Reader reader;
    std::mutex mutex;  // for `listing`
    std::shared_ptr<const PackageListing> listing;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

/// The SHA-256 of the first `size` bytes, not in hexadecimal. `path` is for errors.
[[nodiscard]] Result<std::string> sha256_of_file(int file, std::uint64_t size, std::string_view path);

/// A private file on the disk of `folder`, which exists for as long as it is open.
[[nodiscard]] Result<UniqueFd> create_unnamed_file(const std::string& folder);

/// Fails as a write to a full disk does if `bytes` more would leave too little for the node's own state and logs.
[[nodiscard]] Result<void> check_room_for_package(const std::string& folder, std::uint64_t bytes);

}  // namespace p2p
