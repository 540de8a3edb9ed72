#include "base/text/text_encoding.hpp"

#include <algorithm>
#include <bit>
#include <cstring>

#include <fmt/format.h>

#include <boost/locale/encoding_utf.hpp>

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

Result<std::string> decode_text(std::string_view bytes) {
  if (!bytes.starts_with("\xFF\xFE") && !bytes.starts_with("\xFE\xFF"))
    return std::string(without_byte_order_mark(bytes));
  const auto mixed = [] {
    return fail(Errc::invalid_request, "is a mix of UTF-16 and another encoding; save it as UTF-8");
  };
  std::u16string units(bytes.size() / 2, u'\0');
  std::memcpy(units.data(), bytes.data(), units.size() * 2);
  if (units.front() != u'\uFEFF') std::ranges::transform(units, units.begin(), &std::byteswap<char16_t>);
  // `echo x >> file` appends UTF-8, whose line feed is then half of a unit.
  if (bytes.size() % 2 != 0 || (bytes.back() == '\n' && units.back() != u'\n')) return mixed();
  try {
    return boost::locale::conv::utf_to_utf<char>(units.substr(1), boost::locale::conv::stop);
  } catch (const boost::locale::conv::conversion_error&) {
    return mixed();
  }
}

std::string encoding_error(std::string_view bytes) {
  if (is_utf16(bytes)) return "is UTF-16 text; save it as UTF-8";
  const std::size_t at = valid_utf8_bytes(bytes);
  if (at == bytes.size()) return {};
  return fmt::format("is not UTF-8 text (byte {} is 0x{:02X}); convert it: iconv -f WINDOWS-1252 -t UTF-8",
                     at + 1, static_cast<unsigned char>(bytes[at]));
}

}  // namespace p2p
