#include "base/text/text_encoding.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/text/utf8.hpp"

namespace p2p {

std::size_t valid_utf8_bytes(std::string_view text) noexcept {
  std::size_t at = 0;
  while (at < text.size()) {
    const std::size_t length = utf8_length(text.substr(at));
    if (length == 0) break;
    at += length;
  }
  return at;
}

std::string_view without_byte_order_mark(std::string_view text) noexcept {
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  if (text.starts_with(mark)) text.remove_prefix(mark.size());
  return text;
}

bool is_utf16(std::string_view bytes) noexcept {
  if (!bytes.starts_with("\xFF\xFE") && !bytes.starts_with("\xFE\xFF")) return false;
  const auto zeros = std::ranges::count(bytes, '\0');  // every other byte of text in most languages
  return bytes.size() == 2 || zeros >= static_cast<std::ptrdiff_t>(bytes.size() / 4);
}

std::string encoding_error(std::string_view bytes) {
  if (is_utf16(bytes)) return "is UTF-16 text; save it as UTF-8";
  const std::size_t at = valid_utf8_bytes(bytes);
  if (at == bytes.size()) return {};
  return fmt::format("is not UTF-8 text (byte {} is 0x{:02X}); convert it: iconv -f WINDOWS-1252 -t UTF-8",
                     at + 1, static_cast<unsigned char>(bytes[at]));
}

}  // namespace p2p
