// The names of variables (docs/guide/variables.md), which must also suit a command's environment.
#pragma once

#include <string_view>

namespace p2p {

inline constexpr std::string_view var_name_rule =
    "up to 128 letters, digits and underscores, not starting with a digit";

[[nodiscard]] constexpr bool is_var_name(std::string_view name) {
  constexpr std::string_view allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789";
  return !name.empty() && name.size() <= 128 && name.front() > '9' &&
         name.find_first_not_of(allowed) == name.npos;
}

}  // namespace p2p
