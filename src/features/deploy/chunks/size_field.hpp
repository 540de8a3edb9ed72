// The sizes in indexes and batches of chunks: four bytes, the most significant first.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace p2p {

inline constexpr std::size_t size_field_bytes = 4;

inline void append_size_field(std::string& bytes, std::size_t size) {
  for (const unsigned shift : {24U, 16U, 8U, 0U}) bytes += static_cast<char>((size >> shift) & 0xFFU);
}

/// From the beginning of `bytes`.
[[nodiscard]] inline std::size_t read_size_field(std::string_view bytes) {
  std::size_t size = 0;
  for (const char byte : bytes.substr(0, size_field_bytes))
    size = size << 8U | static_cast<unsigned char>(byte);
  return size;
}

}  // namespace p2p
