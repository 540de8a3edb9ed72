#include "deploy/chunks/chunk_index.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/secrets/digest.hpp"
#include "deploy/chunks/size_field.hpp"

namespace p2p {
namespace {

constexpr std::string_view index_format = "p2p-chunks 1 ";
constexpr std::size_t owner_digits = 16;
constexpr std::size_t chunk_record_bytes = size_field_bytes + ChunkId().size();

/// Each byte value stands for one bit, and a chunk ends after the first 16 bytes whose bits spell this pattern. Unlike
/// the usual rolling hashes, Python can compute that at the speed of C, with `translate` and `find`.
constexpr std::uint16_t cut_pattern = 0b0000'1011'0011'1101;

std::array<std::uint8_t, 256> make_bits_of_bytes() {
  const Digest seed = sha256("package chunks");
  std::array<std::uint8_t, 256> bits{};
  for (std::size_t value = 0; value < bits.size(); ++value)
    bits[value] = (seed[value / 8] >> (value % 8)) & 1U;
  return bits;
}

std::size_t size_of_first_chunk(std::string_view rest) {
  constexpr std::size_t window = 16;
  static const std::array<std::uint8_t, 256> bits_of_bytes = make_bits_of_bytes();
  const std::uint8_t* const bit_of = bits_of_bytes.data();
  const auto* const bytes = reinterpret_cast<const unsigned char*>(rest.data());
  const std::size_t end = std::min(rest.size(), max_chunk_bytes);
  unsigned bits = 0;
  for (std::size_t at = min_chunk_bytes - window; at < end; ++at) {
    bits = bits * 2 + bit_of[bytes[at]];
    if (static_cast<std::uint16_t>(bits) == cut_pattern && at + 1 >= min_chunk_bytes) return at + 1;
  }
  return end;
}

std::unexpected<Error> bad_index(std::string_view why) {
  return fail(Errc::invalid_request, fmt::format("index of the package: {}", why));
}

}  // namespace

ChunkId id_of_chunk(std::string_view bytes) {
  const Digest digest = sha256(bytes);
  ChunkId id{};
  as_text(digest).copy(id.data(), id.size());
  return id;
}

std::string name_of_chunk(const ChunkId& id) { return hex({id.data(), id.size()}); }

void ChunkCutter::add(std::string_view piece) {
  pending_ += piece;
  if (pending_.size() < 2 * max_chunk_bytes) return;  // so that few bytes are moved twice
  std::string_view rest = pending_;
  while (rest.size() >= max_chunk_bytes) {
    const std::size_t size = size_of_first_chunk(rest);
    cut(rest.substr(0, size));
    rest.remove_prefix(size);
  }
  pending_.erase(0, pending_.size() - rest.size());
}

std::vector<Chunk> ChunkCutter::finish() && {
  for (std::string_view rest = pending_; !rest.empty(); rest.remove_prefix(chunks_.back().size))
    cut(rest.substr(0, size_of_first_chunk(rest)));
  return std::move(chunks_);
}

void ChunkCutter::cut(std::string_view chunk) {
  const std::uint64_t offset = chunks_.empty() ? 0 : chunks_.back().offset + chunks_.back().size;
  chunks_.push_back({id_of_chunk(chunk), offset, chunk.size()});
}

std::string write_chunk_list(const std::vector<Chunk>& chunks) {
  std::string bytes;
  for (const Chunk& chunk : chunks) {
    append_size_field(bytes, chunk.size);
    bytes.append(chunk.id.data(), chunk.id.size());
  }
  return bytes;
}

Result<std::vector<Chunk>> read_chunk_list(std::string_view bytes) {
  if (bytes.empty() || bytes.size() % chunk_record_bytes != 0)
    return bad_index(fmt::format("expected {} bytes for each chunk", chunk_record_bytes));
  std::vector<Chunk> chunks;
  for (std::uint64_t offset = 0; !bytes.empty(); offset += chunks.back().size) {
    Chunk chunk{.offset = offset, .size = read_size_field(bytes)};
    bytes.copy(chunk.id.data(), chunk.id.size(), size_field_bytes);
    bytes.remove_prefix(chunk_record_bytes);
    if (chunk.size > max_chunk_bytes || chunk.size < (bytes.empty() ? 1 : min_chunk_bytes))
      return bad_index(fmt::format(
          "chunk {} has {} bytes; a chunk must have 32 to 256 KiB, and only the last one may be smaller",
          chunks.size(), chunk.size));
    if (offset + chunk.size > max_package_bytes)
      return fail(Errc::too_large, "a package may be at most 1 GiB");
    chunks.push_back(chunk);
  }
  return chunks;
}

std::string write_chunk_index(const ChunkIndex& index) {
  return fmt::format("{}{}\n", index_format, index.owner) + write_chunk_list(index.chunks);
}

std::string digest_of_index(const ChunkIndex& index) {
  return hex(as_text(sha256(write_chunk_index(index))));
}

Result<ChunkIndex> read_chunk_index(std::string_view bytes) {
  if (!bytes.starts_with(index_format)) return bad_index("its format is not known");
  bytes.remove_prefix(index_format.size());
  if (bytes.find_first_not_of("0123456789abcdef") != owner_digits || bytes[owner_digits] != '\n')
    return bad_index("its owner is not valid");
  Result<std::vector<Chunk>> chunks = read_chunk_list(bytes.substr(owner_digits + 1));
  if (!chunks) return fail(chunks.error());
  return ChunkIndex{std::string(bytes.substr(0, owner_digits)), *std::move(chunks)};
}

}  // namespace p2p
