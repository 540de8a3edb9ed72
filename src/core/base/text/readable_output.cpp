#include "base/text/readable_output.hpp"

namespace p2p {
namespace {

/// The length of the escape sequence that `text` starts with; 0 if it is incomplete.
std::size_t escape_sequence_length(std::string_view text) {
  const auto is_in = [text](std::size_t at, char first, char last) {
    return at < text.size() && text[at] >= first && text[at] <= last;
  };
  if (text.starts_with("\x1b]")) {  // a title or a link
    const std::size_t end = text.find_first_of("\n\a\x1b", 2);
    if (end == text.npos || text[end] == '\n') return 0;
    if (text[end] == '\a') return end + 1;
    return is_in(end + 1, '\\', '\\') ? end + 2 : 0;
  }
  const bool has_parameters = text.starts_with("\x1b[");
  std::size_t at = has_parameters ? 2 : 1;
  while (is_in(at, ' ', has_parameters ? '?' : '/')) ++at;
  return is_in(at, '0', '~') ? at + 1 : 0;
}

}  // namespace

std::string without_terminal_codes(std::string_view line) {
  std::string text;
  for (std::size_t at = 0; (at = line.find('\x1b')) != line.npos;) {
    const std::size_t length = escape_sequence_length(line.substr(at));
    const std::size_t kept = length == 0 ? at + 1 : at;
    text += line.substr(0, kept);
    line.remove_prefix(kept + length);
  }
  text += line;
  if (text.ends_with('\r')) text.pop_back();
  return text;
}

std::string with_expanded_tabs(std::string_view line) {
  constexpr std::size_t tab_width = 8;
  std::string text;
  std::size_t column = 0;
  for (const char byte : line) {
    if (byte == '\t') {
      text.append(tab_width - column % tab_width, ' ');
      column = 0;
      continue;
    }
    text += byte;
    if ((byte & 0xc0) != 0x80) ++column;  // not within a character
  }
  return text;
}

}  // namespace p2p
