// Chunks travel in batches and are stored as zstd frames with a checksum. A frame is made once, by the client or by the first node, and
// is then passed on unchanged.
//
// Threads: any; a ChunkCodec by one at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "deploy/chunks/chunk_index.hpp"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace p2p {

/// A frame of bytes that cannot be compressed is slightly larger than they are.
inline constexpr std::size_t max_frame_bytes = max_chunk_bytes + 4096;
/// Each takes a file, and up to `max_chunk_bytes` of work.
inline constexpr std::size_t max_batch_chunks = 256;
/// A sender adds no chunk to a batch of this size, so that even a slow link carries it within the time limit of a request.
inline constexpr std::size_t full_batch_bytes = package_piece;

/// Keeps zstd's tables from one chunk to the next.
class ChunkCodec {
 public:
  [[nodiscard]] Result<std::string> compress(std::string_view chunk);
  /// `frame` may come from anywhere. invalid_request unless it is exactly one frame of a chunk, with its size.
  [[nodiscard]] Result<std::string> decompress(std::string_view frame);

 private:
  std::shared_ptr<ZSTD_CCtx_s> compressor_;
  std::shared_ptr<ZSTD_DCtx_s> decompressor_;
};

void add_to_batch(std::string& batch, std::string_view frame);

struct CompressedChunk {
  ChunkId id{};
  std::string frame;
};

/// Checks and names each chunk, and compresses those that were sent plain or without a checksum. Fails with invalid_request.
[[nodiscard]] Result<std::vector<CompressedChunk>> read_chunk_batch(std::string_view batch);

}  // namespace p2p
