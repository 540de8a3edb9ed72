// The HTTP headers by which a proxy shows itself.
#pragma once

#include <algorithm>
#include <string_view>

#include "base/text/lower_case.hpp"

namespace p2p {

[[nodiscard]] inline bool is_forwarding_header(std::string_view name) noexcept {
  const auto is = [](std::string_view text, std::string_view wanted) {
    return std::ranges::equal(text, wanted, [](char a, char b) { return lower_case(a) == b; });
  };
  constexpr std::string_view prefix = "x-forwarded-";
  return is(name, "forwarded") || is(name, "x-real-ip") || is(name, "via") ||
         (name.size() > prefix.size() && is(name.substr(0, prefix.size()), prefix));
}

}  // namespace p2p
