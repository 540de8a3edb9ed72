#include "captured_output.hpp"

#include <algorithm>

namespace system_service {
namespace {

bool continues(std::string_view bytes, std::size_t at) {
  return at < bytes.size() && (static_cast<unsigned char>(bytes[at]) & 0xC0U) == 0x80U;
}

/// The length of a character that begins with `first`; 0 if no character begins so (RFC 3629).
std::size_t promised_length(unsigned char first) {
  if (first < 0x80) return 1;
  if (first < 0xC2 || first > 0xF4) return 0;
  return first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
}

/// Overlong forms, surrogates and values above U+10FFFF can be recognized by the second byte.
bool is_valid_second_byte(unsigned char first, unsigned char second) {
  switch (first) {
    case 0xE0: return second >= 0xA0;
    case 0xED: return second < 0xA0;
    case 0xF0: return second >= 0x90;
    case 0xF4: return second < 0x90;
    default: return true;
  }
}

/// The length of the first character in `bytes`; 0 when it is invalid.
std::size_t character_length(std::string_view bytes) {
  const auto first = static_cast<unsigned char>(bytes[0]);
  const std::size_t length = promised_length(first);
  for (std::size_t i = 1; i < length; ++i)
    if (!continues(bytes, i)) return 0;
  if (length > 1 && !is_valid_second_byte(first, static_cast<unsigned char>(bytes[1]))) return 0;
  return length;
}

}  // namespace

std::string_view without_cut_character(std::string_view bytes) {
  std::size_t tail = 0;
  while (tail < 3 && tail < bytes.size() && continues(bytes, bytes.size() - 1 - tail)) ++tail;
  if (tail == bytes.size()) return bytes;
  const std::size_t start = bytes.size() - 1 - tail;
  const bool cut = promised_length(static_cast<unsigned char>(bytes[start])) > tail + 1;
  return cut ? bytes.substr(0, start) : bytes;
}

std::string as_utf8(std::string_view bytes) {
  std::string text;
  text.reserve(bytes.size());
  while (!bytes.empty()) {
    const auto special = std::ranges::find_if(bytes, [](char byte) { return (byte & 0x80) != 0; });
    const auto plain =
        static_cast<std::size_t>(special - bytes.begin());  // the rule, so it is copied at once
    text += bytes.substr(0, plain);
    bytes.remove_prefix(plain);
    if (bytes.empty()) break;
    const std::size_t length = character_length(bytes);
    if (length == 0)
      text += "\xEF\xBF\xBD";
    else
      text += bytes.substr(0, length);
    bytes.remove_prefix(length == 0 ? 1 : length);
  }
  return text;
}

void CapturedOutput::append(std::string_view bytes) {
  written_ += static_cast<std::int64_t>(bytes.size());
  text_ += bytes.substr(0, max_bytes_ - std::min(max_bytes_, text_.size()));
}

std::string CapturedOutput::text() const {
  return as_utf8(truncated() ? without_cut_character(text_) : text_);
}

std::string CapturedOutput::bytes_if_not_utf8() const {
  const std::string_view whole = truncated() ? without_cut_character(text_) : text_;
  return text() == whole ? std::string() : text_;
}

}  // namespace system_service
