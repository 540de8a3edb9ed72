// ArchiveFile: the bytes of an archive, read in pieces from an open file or from memory. Copies share them.
//
// Threads: any. The file's offset is not used.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

class ArchiveFile {
 public:
  ArchiveFile(std::string bytes = {})  // NOLINT(google-explicit-constructor)
      : bytes_(std::make_shared<const std::string>(std::move(bytes))) {}
  explicit ArchiveFile(UniqueFd file) : file_(std::make_shared<const UniqueFd>(std::move(file))) {}

  [[nodiscard]] std::uint64_t size() const;
  /// Fewer bytes at the end.
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t max_bytes) const;

 private:
  std::shared_ptr<const std::string> bytes_;
  std::shared_ptr<const UniqueFd> file_;
};

/// The SHA-256 of the first `size` bytes, not in hexadecimal. `path` is for errors.
[[nodiscard]] Result<std::string> sha256_of_file(int file, std::uint64_t size, std::string_view path);

/// A private file on the disk of `folder`, which exists for as long as it is open.
[[nodiscard]] Result<UniqueFd> create_unnamed_file(const std::string& folder);

/// Fails as a write to a full disk does if `bytes` more would leave too little for the node's own state and logs.
[[nodiscard]] Result<void> check_room_for_package(const std::string& folder, std::uint64_t bytes);

}  // namespace p2p
