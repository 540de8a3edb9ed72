// Reads text that PowerShell or Notepad has saved as UTF-16.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

inline void append_as_utf8(std::string& text, std::uint32_t code) {
  constexpr std::array<std::uint32_t, 4> lead{0x00, 0xC0, 0xE0, 0xF0};
  const unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text += static_cast<char>(lead[more] | (code >> (6 * more)));
  for (unsigned left = more; left > 0; --left)
    text += static_cast<char>(0x80U | ((code >> (6 * (left - 1))) & 0x3FU));
}

/// UTF-16 with a byte order mark as UTF-8; any other bytes as they are.
[[nodiscard]] inline Result<std::string> decode_utf16(std::string_view bytes) {
  const bool is_big_endian = bytes.starts_with("\xFE\xFF");
  if (!is_big_endian && !bytes.starts_with("\xFF\xFE")) return std::string(bytes);
  const auto unit = [&](std::size_t at) -> std::uint32_t {
    const std::uint32_t first = static_cast<unsigned char>(bytes[at]);
    const std::uint32_t second = static_cast<unsigned char>(bytes[at + 1]);
    return is_big_endian ? (first << 8U) | second : (second << 8U) | first;
  };
  const auto mixed = [] {
    return fail(Errc::invalid_request, "is a mix of UTF-16 and another encoding; save it as UTF-8");
  };
  if (bytes.size() % 2 != 0) return mixed();
  std::string text;
  for (std::size_t at = 2; at < bytes.size(); at += 2) {
    std::uint32_t code = unit(at);
    // `echo x >> file` appends UTF-8, whose line feed is then half of a unit. At the end it gives that away.
    if (at + 2 == bytes.size() && bytes.back() == '\n' && code != '\n') return mixed();
    if ((code & 0xFC00U) == 0xD800 && at + 2 < bytes.size() && (unit(at + 2) & 0xFC00U) == 0xDC00) {
      at += 2;
      code = 0x10000 + ((code & 0x3FFU) << 10U) + (unit(at) & 0x3FFU);
    }
    append_as_utf8(text, code);
  }
  return text;
}

}  // namespace p2p
