#include "cli/commands/stubs/source_text.hpp"

#include <algorithm>
#include <cstdint>
#include <set>

#include <fmt/format.h>

#include "base/text/utf8.hpp"

namespace p2p::stubs {
namespace {

constexpr std::size_t max_name_part = 64;  // a nested type's name repeats those of all its parents

bool is_ascii_digit(char c) { return c >= '0' && c <= '9'; }
bool is_ascii_lower(char c) { return c >= 'a' && c <= 'z'; }
bool is_ascii_alnum(char c) { return is_ascii_digit(c) || is_ascii_lower(c) || (c >= 'A' && c <= 'Z'); }

/// Removes the first character of `text`, and returns it as valid UTF-8.
std::string_view take_character(std::string_view& text) {
  const std::size_t length = utf8_length(text);
  const std::string_view character = length == 0 ? replacement_character : text.substr(0, length);
  text.remove_prefix(std::max<std::size_t>(length, 1));
  return character;
}

std::uint32_t code_point(std::string_view character) {
  std::uint32_t code = static_cast<unsigned char>(character.front());
  if (character.size() > 1) code &= 0x7FU >> character.size();
  for (const char byte : character.substr(1))
    code = (code << 6U) | (static_cast<unsigned char>(byte) & 0x3FU);
  return code;
}

/// tsc takes a file with U+FFFD for a binary one.
bool needs_escape(std::uint32_t code) {
  return code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x2028 && code <= 0x202E) ||
         (code >= 0x2066 && code <= 0x2069) || code == 0xFEFF || code == 0xFFFD;
}

}  // namespace

std::string string_literal(std::string_view text) {
  std::string literal = "\"";
  while (!text.empty()) {
    const std::string_view character = take_character(text);
    const std::uint32_t code = code_point(character);
    if (code == '"' || code == '\\') literal += '\\';
    literal += needs_escape(code) ? fmt::format("\\u{:04x}", code) : std::string(character);
  }
  return literal + '"';
}

std::string comment_text(std::string_view text) {
  std::string comment;
  while (!text.empty()) {
    const std::string_view character = take_character(text);
    if (character == "@" || (character == "/" && comment.ends_with('*'))) comment += '\\';
    comment += needs_escape(code_point(character)) ? " " : character;
  }
  return comment;
}

bool is_identifier(std::string_view name) {
  return !name.empty() && !is_ascii_digit(name.front()) &&
         std::ranges::all_of(name, [](char c) { return c == '_' || is_ascii_alnum(c); });
}

std::string pascal_case(std::string_view name) {
  std::string result;
  bool begins_word = true;
  for (const char c : name) {
    if (is_ascii_alnum(c)) result += begins_word && is_ascii_lower(c) ? static_cast<char>(c - 'a' + 'A') : c;
    begins_word = !is_ascii_alnum(c);
  }
  return result.substr(0, max_name_part);
}

std::vector<std::string> distinct(std::vector<std::string> texts) {
  std::set<std::string> seen;
  std::erase_if(texts, [&](const std::string& text) { return !seen.insert(text).second; });
  return texts;
}

std::string UniqueNames::take(const std::string& wanted) {
  const int uses = ++uses_[wanted];
  return uses == 1 ? wanted : fmt::format("{}_{}", wanted, uses);
}

}  // namespace p2p::stubs
