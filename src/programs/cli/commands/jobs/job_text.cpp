#include "cli/commands/jobs/job_text.hpp"

#include <algorithm>
#include <utility>

#include "base/log/log_line.hpp"
#include "base/text/byte_block.hpp"

namespace p2p {
namespace {

bool is_between(std::string_view text, std::size_t at, unsigned char low, unsigned char high) {
  return at < text.size() && static_cast<unsigned char>(text[at]) >= low &&
         static_cast<unsigned char>(text[at]) <= high;
}

/// U+0080 to U+009F in UTF-8.
bool is_c1_control(std::string_view text, std::size_t at) {
  return text[at] == '\xC2' && is_between(text, at + 1, 0x80, 0x9F);
}

/// SO and SI switch character sets. `tput sgr0` ends with SI for the terminal types linux, screen and tmux.
bool is_shift_control(char c) { return c == '\x0e' || c == '\x0f'; }

/// Skips bytes from 0x20 to `last_parameter`, and then a final byte if there is one.
std::size_t end_of_sequence(std::string_view text, std::size_t at, unsigned char last_parameter) {
  while (is_between(text, at, 0x20, last_parameter)) ++at;
  return is_between(text, at, 0x30, 0x7E) ? at + 1 : at;
}

/// Titles, links and device control. Without a terminator only the introducer is removed, so that no text is lost.
std::size_t end_of_control_string(std::string_view text) {
  for (std::size_t at = 2; at < text.size(); ++at) {
    if (text[at] == '\a') return at + 1;
    if (text.substr(at, 2) == "\x1b\\" || text.substr(at, 2) == "\xC2\x9C") return at + 2;
    if (text[at] == '\x1b' || is_c1_control(text, at)) break;
  }
  return 2;
}

/// `text` begins with ESC or a C1 control. U+009B means the same as ESC [, and so on.
std::size_t sequence_length(std::string_view text) {
  if (text.size() < 2) return text.size();
  const bool is_c1 = text.front() != '\x1b';
  const char kind = is_c1 ? static_cast<char>(static_cast<unsigned char>(text[1]) - 0x40) : text[1];
  if (kind == '[') return end_of_sequence(text, 2, 0x3F);
  if (std::string_view("]PX^_").contains(kind)) return end_of_control_string(text);
  return is_c1 ? 2 : end_of_sequence(text, 1, 0x2F);
}

}  // namespace

bool is_plain_ascii(std::string_view bytes) noexcept {
  for (; bytes.size() >= block_size; bytes.remove_prefix(block_size)) {
    const ByteBlock block = load_block(bytes.data());
    if (first_match(((block < ' ') & (block != '\n') & (block != '\t')) | (block > '~')) < block_size)
      return false;
  }
  return std::ranges::all_of(bytes, [](char c) { return (c >= ' ' && c <= '~') || c == '\n' || c == '\t'; });
}

std::string job_line_text(std::string_view text) {
  std::string shown, current;
  while (!text.empty()) {
    std::size_t size = 0;
    while (size < text.size() && text[size] != '\x1b' && text[size] != '\t' && text[size] != '\r' &&
           !is_c1_control(text, size) && !is_shift_control(text[size]))
      ++size;
    if (size > 0)
      current += escape_control(text.substr(0, size));
    else if (text.front() == '\t')
      current += '\t';
    else if (is_shift_control(text.front()))
      size = 1;
    else if (text.front() != '\r')
      size = sequence_length(text);
    else if (!current.empty())
      shown = std::exchange(current, {});
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return current.empty() ? shown : current;
}

}  // namespace p2p
