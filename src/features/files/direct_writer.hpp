// DirectWriter: appends to a large file past the page cache (O_DIRECT), on a second thread. A copy then does not push the
// machine's own files out of memory, and its final fsync has little to wait for. Where the file system refuses that, it
// writes through the cache.
//
// Threads: one at a time. Lifetime: the descriptor outlives it. What `finish` has not written is lost.
#pragma once

#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

class DirectWriter {
 public:
  /// It has two such buffers. `offset` must be a multiple of this.
  static constexpr std::size_t block_bytes = std::size_t{2} << 20;

  DirectWriter(int fd, std::uint64_t offset, std::string shown);

  /// An error may belong to earlier bytes.
  [[nodiscard]] Result<void> write(std::string_view bytes);
  /// Returns when all bytes are in the file.
  [[nodiscard]] Result<void> finish();

 private:
  struct alignas(4096) Block {
    char bytes[block_bytes];
  };

  [[nodiscard]] Result<void> wait();

  const int fd_;
  const std::string shown_;
  std::uint64_t offset_;  // of the block that is being filled
  std::unique_ptr<Block> filling_, writing_;
  std::size_t filled_ = 0;
  std::future<Result<void>> written_;  // last, so that it is waited for before the blocks are freed
};

}  // namespace p2p
