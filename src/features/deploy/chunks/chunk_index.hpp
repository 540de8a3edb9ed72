// A package in chunks: its archive is cut at places that depend on the bytes just before them, so a change alters only the
// chunks that it touches. The index lists the chunks in order. docs/protocol/packages.md has the formats.
//
// Threads: any.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "archive/package.hpp"
#include "base/result.hpp"

namespace p2p {

/// Only the last chunk of a package may be smaller than the minimum. Both are part of the protocol.
inline constexpr std::size_t min_chunk_bytes = std::size_t{32} * 1024,
                             max_chunk_bytes = std::size_t{256} * 1024;

/// The first half of a chunk's SHA-256. That is enough, because a package is always checked against its own hash.
using ChunkId = std::array<char, 16>;
[[nodiscard]] ChunkId id_of_chunk(std::string_view bytes);
/// In hexadecimal.
[[nodiscard]] std::string name_of_chunk(const ChunkId& id);

struct Chunk {
  ChunkId id{};
  std::uint64_t offset = 0;
  std::size_t size = 0;
  bool operator==(const Chunk&) const = default;
};

struct ChunkIndex {
  /// Who has uploaded the package (ChunkStore). 16 hexadecimal digits.
  std::string owner;
  std::vector<Chunk> chunks;  ///< never empty

  [[nodiscard]] std::uint64_t package_size() const { return chunks.back().offset + chunks.back().size; }
  bool operator==(const ChunkIndex&) const = default;
};

/// Bytes of the largest index, in either form.
inline constexpr std::size_t max_index_bytes = 64 + (max_package_bytes / min_chunk_bytes + 1) * 20;

/// Names chunks of a package to a node that may not be allowed to have it. Their ids would let that node test guesses of their
/// content.
struct ChunkRequest {
  std::string index;  ///< `digest_of_index`, since nodes may have different indexes of one package
  std::vector<std::size_t> numbers;
};

/// Cuts an archive into chunks while it is being made.
class ChunkCutter {
 public:
  void add(std::string_view piece);
  [[nodiscard]] std::vector<Chunk> finish() &&;

 private:
  void cut(std::string_view chunk);

  std::string pending_;
  std::vector<Chunk> chunks_;
};

/// As a client sends it. Reading fails with invalid_request, or with too_large beyond the limit of a package.
[[nodiscard]] std::string write_chunk_list(const std::vector<Chunk>& chunks);
[[nodiscard]] Result<std::vector<Chunk>> read_chunk_list(std::string_view bytes);

/// As nodes store and exchange it. Errors as for `read_chunk_list`.
[[nodiscard]] std::string write_chunk_index(const ChunkIndex& index);
[[nodiscard]] Result<ChunkIndex> read_chunk_index(std::string_view bytes);
/// The SHA-256 of that form, in hexadecimal.
[[nodiscard]] std::string digest_of_index(const ChunkIndex& index);

}  // namespace p2p
