// ByteBlock: sixteen bytes that are compared at once, with the vector instructions that every x86-64 and arm64
// processor has.
//
//   const ByteBlock block = load_block(at);
//   at += first_match((block == '"') | (block < 0x20));    // 16: none
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

namespace p2p {

inline constexpr std::size_t block_size = 16;
using ByteBlock = unsigned char __attribute__((vector_size(block_size)));
using ByteMatches = decltype(ByteBlock{} == ByteBlock{});  ///< all bits of each matching byte are set

/// Sixteen bytes must be readable at `at`.
[[nodiscard]] inline ByteBlock load_block(const char* at) noexcept {
  ByteBlock block;
  std::memcpy(&block, at, block_size);
  return block;
}

/// The position of the first match; block_size when there is none.
[[nodiscard]] inline std::size_t first_match(ByteMatches matches) noexcept {
#ifdef __SSE2__
  const auto bits = static_cast<unsigned>(_mm_movemask_epi8(std::bit_cast<__m128i>(matches)));
  return static_cast<std::size_t>(std::countr_zero(bits | 1U << block_size));
#else
  static_assert(std::endian::native == std::endian::little);
  std::uint64_t halves[2];
  std::memcpy(halves, &matches, block_size);
  const int bit = halves[0] != 0 ? std::countr_zero(halves[0]) : 64 + std::countr_zero(halves[1]);
  return static_cast<std::size_t>(bit / 8);
#endif
}

}  // namespace p2p
