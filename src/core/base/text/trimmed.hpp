#pragma once

#include <string_view>

namespace p2p {

/// `text` without leading and trailing characters of `blanks`. Not find_first_not_of: it calls memchr for
/// each character.
[[nodiscard]] constexpr std::string_view trimmed(std::string_view text,
                                                 std::string_view blanks = " \t") noexcept {
  const auto is_blank = [blanks](char c) {
    for (const char blank : blanks)
      if (c == blank) return true;
    return false;
  };
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

}  // namespace p2p
