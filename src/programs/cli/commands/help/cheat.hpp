// Short recipes by topic. A test parses each command line in them.
#pragma once

#include <span>
#include <string_view>

namespace p2p {

struct Recipe {
  std::string_view topic, text;
};
[[nodiscard]] std::span<const Recipe> cheat_sheet() noexcept;

}  // namespace p2p
