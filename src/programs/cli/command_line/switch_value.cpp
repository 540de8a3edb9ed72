#include "cli/command_line/switch_value.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/text/lower_case.hpp"

namespace p2p {

Result<bool> switch_value(std::string_view key, std::string_view value) {
  constexpr std::array<std::string_view, 4> yes{"true", "yes", "on", "y"}, no{"false", "no", "off", "n"};
  const std::string word = lower_case(value);
  if (std::ranges::count(yes, word) > 0) return true;
  if (std::ranges::count(no, word) > 0) return false;
  if (!word.empty() && word.find_first_not_of("0123456789") == word.npos)
    return word.find_first_not_of('0') != word.npos;
  return fail(Errc::invalid_params, fmt::format("--{}: expected true or false, or no value", key));
}

}  // namespace p2p
