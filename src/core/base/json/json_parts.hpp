// Finds the items and members of a JSON text without building them.
#pragma once

#include <cstddef>
#include <string_view>

namespace p2p::json {

/// Calls `visit` with each item of a JSON array or object whose items begin at `begin`. Items are separated
/// by commas outside of strings and nested brackets. Returns the position of the closing bracket; npos when
/// there is none.
template <class Visit>
std::size_t each_part(std::string_view text, std::size_t begin, Visit visit) {
  std::size_t level = 0;
  bool quoted = false;
  for (std::size_t i = begin; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') quoted = !quoted;
    if (quoted && c == '\\') ++i;  // skip the escaped character
    if (quoted) continue;
    const bool last = (c == ']' || c == '}') && level == 0;
    if (last || (c == ',' && level == 0)) {
      visit(text.substr(begin, i - begin));
      begin = i + 1;
    }
    if (last) return i;
    if (c == '{' || c == '[') ++level;
    if (c == '}' || c == ']') --level;
  }
  return std::string_view::npos;
}

/// The text of the member `key` of `object`, which is kept text (json.hpp); the last of several. Empty when there is none.
[[nodiscard]] std::string_view member_text(std::string_view object, std::string_view key);

}  // namespace p2p::json
