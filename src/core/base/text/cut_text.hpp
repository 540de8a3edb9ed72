// cut_text: limits the length of a message, so that its reader sees that something is missing.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

/// At most `max_bytes`, including the mark of 9 bytes. Characters are never split.
[[nodiscard]] inline std::string cut_text(std::string_view text, std::size_t max_bytes) {
  if (text.size() <= max_bytes) return std::string(text);
  constexpr std::string_view mark = "... [cut]";
  std::size_t end = max_bytes > mark.size() ? max_bytes - mark.size() : 0;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0) == 0x80) --end;
  return std::string(text.substr(0, end)).append(mark);
}

}  // namespace p2p
