#include "model/call.hpp"

#include <bit>
#include <cstring>

namespace p2p {
namespace {

/// Spreads the digits over the bytes of one word, and makes characters of all at once: each response has a trace id.
void write_hex8(std::uint32_t number, char* digits) noexcept {
  static_assert(std::endian::native == std::endian::little);
  constexpr std::uint64_t ones = 0x0101010101010101;
  std::uint64_t word = number;
  word = (word | word << 16) & 0x0000FFFF0000FFFF;
  word = (word | word << 8) & 0x00FF00FF00FF00FF;
  word = (word | word << 4) & ones * 0x0F;
  const std::uint64_t is_letter = (word + ones * 6) >> 4 & ones;
  word = std::byteswap(word + ones * '0' + is_letter * ('a' - '0' - 10));
  std::memcpy(digits, &word, sizeof word);
}

}  // namespace

void write_trace(const TraceId& trace, char* digits) noexcept {
  for (const std::uint64_t word : trace) {
    write_hex8(static_cast<std::uint32_t>(word >> 32), digits);
    write_hex8(static_cast<std::uint32_t>(word), digits + 8);
    digits += 16;
  }
}

std::string trace_text(const TraceId& trace) {
  std::string text(32, '0');
  write_trace(trace, text.data());
  return text;
}

}  // namespace p2p
