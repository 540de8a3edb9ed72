// The index and the batches of a package in chunks: what is accepted keeps its limits, and reads back as it was written.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "deploy/chunks/chunk_batch.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto index = p2p::read_chunk_index(bytes))
    if (p2p::write_chunk_index(*index) != bytes || index->package_size() > p2p::max_package_bytes)
      std::abort();
  const auto chunks = p2p::read_chunk_batch(bytes);
  if (!chunks) return 0;
  p2p::ChunkCodec codec;
  for (const p2p::CompressedChunk& chunk : *chunks) {
    const auto content = codec.decompress(chunk.frame);
    if (!content || content->size() > p2p::max_chunk_bytes || p2p::id_of_chunk(*content) != chunk.id)
      std::abort();
  }
  return 0;
}
