// PieceReader: reads and hashes open files in pieces, and can be interrupted between two pieces.
// DigestCache: lets the senders of one copy to many nodes hash each large file once.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <tuple>

#include "base/secrets/digest.hpp"
#include "files/confined_folder.hpp"

namespace p2p {

[[nodiscard]] inline std::uint64_t size_of_file(const struct stat& facts) {
  return static_cast<std::uint64_t>(facts.st_size);
}
[[nodiscard]] inline bool has_holes(const struct stat& facts) {
  return facts.st_blocks * 512 < facts.st_size;
}
[[nodiscard]] inline std::string finish_as_hex(Sha256& sum) { return hex(as_text(sum.finish())); }

/// Differs after each change of a file, as far as the file system's clock can tell.
using FileVersion = std::tuple<dev_t, ino_t, off_t, time_t, long>;
[[nodiscard]] FileVersion version_of_file(const struct stat& facts);

/// Threads: one at a time.
class PieceReader {
 public:
  using OnPiece = std::function<Result<void>(std::string_view piece)>;

  /// Reading fails with `cancelled` while `interrupt` is readable.
  explicit PieceReader(int interrupt = -1) : interrupt_(interrupt) {}

  /// The bytes from `begin` to `end`. conflict when the file ends before.
  [[nodiscard]] Result<void> read(int fd, std::uint64_t begin, std::uint64_t end, std::string_view shown,
                                  const OnPiece& on_piece);
  /// From the current position to the end of a file or pipe. It fails when it waits and `peer`, a socket, closes.
  [[nodiscard]] Result<void> read_stream(int fd, int peer, std::string_view shown, const OnPiece& on_piece);
  /// Adds the first `size` bytes to `sum`.
  [[nodiscard]] Result<void> hash(int fd, std::uint64_t size, std::string_view shown, Sha256& sum);
  /// The hexadecimal SHA-256 of the first `size` bytes.
  [[nodiscard]] Result<std::string> digest(int fd, std::uint64_t size, std::string_view shown);

 private:
  int interrupt_;
  std::string buffer_;
};

/// Threads: any.
class DigestCache {
 public:
  /// About 200 bytes each. Further files are hashed for each node.
  static constexpr std::size_t max_files = 65'536;

  /// Empty when it is not known.
  [[nodiscard]] std::string find(const struct stat& facts) const;
  void add(const struct stat& facts, const std::string& digest);

 private:
  mutable std::mutex mutex_;
  std::map<FileVersion, std::string> digests_;
};

}  // namespace p2p
