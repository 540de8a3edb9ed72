#include "deploy/chunks/chunk_batch.hpp"

#include <fmt/format.h>
#include <zstd.h>

#include "deploy/chunks/size_field.hpp"

namespace p2p {
namespace {

/// Higher levels would save a few percent, but slow down a first deployment.
constexpr int chunk_compression_level = 1;
constexpr char plain_encoding = 'p', zstd_encoding = 'z';
constexpr std::size_t batch_header_bytes = 1 + size_field_bytes;
/// The library also reads the formats of its early versions, which nobody needs.
constexpr std::string_view zstd_magic = "\x28\xB5\x2F\xFD";

std::unexpected<Error> bad_chunk(std::string_view why) {
  return fail(Errc::invalid_request, fmt::format("chunk of the package: {}", why));
}

/// Of a valid frame (RFC 8878, section 3.1.1.1.1).
bool has_checksum(std::string_view frame) {
  return (static_cast<unsigned char>(frame[zstd_magic.size()]) & 4U) != 0;
}

Result<CompressedChunk> compressed_chunk(ChunkCodec& codec, std::string_view chunk) {
  if (chunk.empty() || chunk.size() > max_chunk_bytes) return bad_chunk("it must have 1 byte to 256 KiB");
  Result<std::string> frame = codec.compress(chunk);
  if (!frame) return fail(frame.error());
  return CompressedChunk{id_of_chunk(chunk), *std::move(frame)};
}

Result<CompressedChunk> read_chunk(ChunkCodec& codec, char encoding, std::string_view bytes) {
  if (encoding == plain_encoding) return compressed_chunk(codec, bytes);
  if (encoding != zstd_encoding) return bad_chunk("its encoding must be 'p' or 'z'");
  const Result<std::string> chunk = codec.decompress(bytes);
  if (!chunk) return fail(chunk.error());
  if (!has_checksum(bytes)) return compressed_chunk(codec, *chunk);
  return CompressedChunk{id_of_chunk(*chunk), std::string(bytes)};
}

}  // namespace

Result<std::string> ChunkCodec::compress(std::string_view chunk) {
  if (!compressor_) compressor_.reset(ZSTD_createCCtx(), ZSTD_freeCCtx);
  if (!compressor_) return fail(Errc::unavailable, "zstd: out of memory");
  std::string frame(ZSTD_compressBound(chunk.size()), '\0');
  ZSTD_CCtx_setParameter(compressor_.get(), ZSTD_c_compressionLevel, chunk_compression_level);
  ZSTD_CCtx_setParameter(compressor_.get(), ZSTD_c_checksumFlag, 1);
  const std::size_t size =
      ZSTD_compress2(compressor_.get(), frame.data(), frame.size(), chunk.data(), chunk.size());
  if (ZSTD_isError(size) != 0)
    return fail(Errc::unavailable, fmt::format("zstd: {}", ZSTD_getErrorName(size)));
  frame.resize(size);
  return frame;
}

Result<std::string> ChunkCodec::decompress(std::string_view frame) {
  if (!frame.starts_with(zstd_magic) || frame.size() > max_frame_bytes ||
      ZSTD_findFrameCompressedSize(frame.data(), frame.size()) != frame.size())
    return bad_chunk("it is not one zstd frame");
  const unsigned long long size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size == 0 || size > max_chunk_bytes)
    return bad_chunk("its frame must state a size of 1 byte to 256 KiB");
  if (!decompressor_) decompressor_.reset(ZSTD_createDCtx(), ZSTD_freeDCtx);
  if (!decompressor_) return fail(Errc::unavailable, "zstd: out of memory");
  std::string chunk(size, '\0');
  const std::size_t got =
      ZSTD_decompressDCtx(decompressor_.get(), chunk.data(), chunk.size(), frame.data(), frame.size());
  if (got != size) return bad_chunk("its zstd frame is damaged");
  return chunk;
}

void add_to_batch(std::string& batch, std::string_view frame) {
  batch += zstd_encoding;
  append_size_field(batch, frame.size());
  batch += frame;
}

Result<std::vector<CompressedChunk>> read_chunk_batch(std::string_view batch) {
  if (batch.empty()) return bad_chunk("the request has none");
  ChunkCodec codec;
  std::vector<CompressedChunk> chunks;
  while (!batch.empty()) {
    if (chunks.size() == max_batch_chunks)
      return bad_chunk(fmt::format("a request may have at most {}", max_batch_chunks));
    const std::size_t size = read_size_field(batch.substr(1));
    if (batch.size() < batch_header_bytes + size) return bad_chunk("it ends before its stated size");
    Result<CompressedChunk> chunk = read_chunk(codec, batch.front(), batch.substr(batch_header_bytes, size));
    if (!chunk) return fail(chunk.error());
    chunks.push_back(*std::move(chunk));
    batch.remove_prefix(batch_header_bytes + size);
  }
  return chunks;
}

}  // namespace p2p
