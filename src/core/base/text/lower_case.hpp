// Letters of ASCII in lower case, whatever the locale is. Other bytes stay as they are.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

[[nodiscard]] constexpr char lower_case(char c) noexcept {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

[[nodiscard]] inline std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = lower_case(c);
  return lower;
}

}  // namespace p2p
