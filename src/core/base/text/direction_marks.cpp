#include "base/text/direction_marks.hpp"

#include <cstddef>

#include <fmt/format.h>

namespace p2p {
namespace {

constexpr char direction_control_lead = '\xe2';  // of U+2000 to U+2FFF
constexpr std::size_t direction_control_bytes = 3;

/// 0 unless `text` begins with a character from U+2000 to U+2FFF.
unsigned punctuation_code(std::string_view text) noexcept {
  if (text.size() < direction_control_bytes || text[0] != direction_control_lead) return 0;
  const unsigned second = static_cast<unsigned char>(text[1]), third = static_cast<unsigned char>(text[2]);
  if ((second & 0xc0U) != 0x80U || (third & 0xc0U) != 0x80U) return 0;
  return 0x2000U | ((second & 0x3fU) << 6U) | (third & 0x3fU);
}

}  // namespace

bool starts_with_direction_control(std::string_view text) noexcept {
  const unsigned code = punctuation_code(text);
  return (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

std::string escape_direction_controls(std::string_view text) {
  std::string escaped;
  for (auto at = text.find(direction_control_lead); at != std::string_view::npos;
       at = text.find(direction_control_lead)) {
    escaped += text.substr(0, at);
    text.remove_prefix(at);
    const bool is_control = starts_with_direction_control(text);
    if (is_control)
      escaped += fmt::format("\\u{:04x}", punctuation_code(text));
    else
      escaped += direction_control_lead;
    text.remove_prefix(is_control ? direction_control_bytes : 1);
  }
  return escaped.append(text);
}

}  // namespace p2p
