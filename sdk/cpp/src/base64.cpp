// Whole logs of jobs pass through here, so both directions use tables that handle several digits in one step.
#include <array>
#include <cstdint>
#include <cstring>

#include <p2p/detail/base64.hpp>

namespace p2p::detail {
namespace {

constexpr std::string_view base64_digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// The two digits for each value of 12 bits.
constexpr auto digit_pairs = [] {
  std::array<std::array<char, 2>, 4096> table{};
  for (std::size_t i = 0; i < table.size(); ++i) table[i] = {base64_digits[i >> 6], base64_digits[i & 63]};
  return table;
}();

constexpr std::uint32_t not_a_digit = 1U << 24;

/// For each of the four places in a group, the bits that a character contributes.
constexpr auto digit_bits = [] {
  std::array<std::array<std::uint32_t, 256>, 4> table{};
  for (std::size_t place = 0; place < 4; ++place) {
    table[place].fill(not_a_digit);
    for (std::uint32_t i = 0; i < 64; ++i)
      table[place][static_cast<unsigned char>(base64_digits[i])] = i << (18 - 6 * place);
  }
  return table;
}();

void encode_group(const char* from, char* to) {
  const auto byte = [from](int i) -> std::uint32_t { return static_cast<unsigned char>(from[i]); };
  const std::uint32_t group = byte(0) << 16 | byte(1) << 8 | byte(2);
  std::memcpy(to, digit_pairs[group >> 12].data(), 2);
  std::memcpy(to + 2, digit_pairs[group & 0xFFF].data(), 2);
}

/// Returns the group, which includes `not_a_digit` if one of the characters is invalid.
std::uint32_t decode_group(const char* from, char* to) {
  const auto bits = [from](std::size_t i) { return digit_bits[i][static_cast<unsigned char>(from[i])]; };
  const std::uint32_t group = bits(0) | bits(1) | bits(2) | bits(3);
  to[0] = static_cast<char>(group >> 16);
  to[1] = static_cast<char>(group >> 8);
  to[2] = static_cast<char>(group);
  return group;
}

/// `text` is not empty, and `to` has room for three bytes for each of its groups.
bool decode_groups(std::string_view text, std::size_t padding, char* to) {
  std::uint32_t all = 0;
  const char* from = text.data();
  for (const char* const last = from + text.size() - 4; from != last; from += 4, to += 3)
    all |= decode_group(from, to);
  std::array<char, 4> last{'A', 'A', 'A', 'A'};
  std::memcpy(last.data(), from, 4 - padding);
  const std::uint32_t group = decode_group(last.data(), to);
  const std::uint32_t unused_bits = (1U << (8 * padding)) - 1;
  return ((all | group) & not_a_digit) == 0 && (group & unused_bits) == 0;
}

}  // namespace

std::string to_base64(std::string_view bytes) {
  std::string text;
  const std::size_t size = (bytes.size() + 2) / 3 * 4, rest = bytes.size() % 3;
  text.resize_and_overwrite(size, [&](char* to, std::size_t) {
    const char* from = bytes.data();
    for (const char* const end = from + bytes.size() - rest; from != end; from += 3, to += 4)
      encode_group(from, to);
    if (rest == 0) return size;
    std::array<char, 3> last{};
    std::memcpy(last.data(), from, rest);
    encode_group(last.data(), to);
    std::memset(to + rest + 1, '=', 3 - rest);
    return size;
  });
  return text;
}

bool append_from_base64(std::string_view text, std::string& bytes) {
  if (text.empty() || text.size() % 4 != 0) return text.empty();
  const std::size_t before = bytes.size(), padded = text.size() / 4 * 3, size = size_from_base64(text);
  bool is_valid = false;
  bytes.resize_and_overwrite(before + padded, [&](char* to, std::size_t) {
    is_valid = decode_groups(text, padded - size, to + before);
    return before + (is_valid ? size : 0);
  });
  return is_valid;
}

}  // namespace p2p::detail
