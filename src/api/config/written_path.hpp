// Paths and variables as people write them for a node.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// Replaces ~ at the beginning by `home`. A shell does that only for a whole word, so --state-dir=~/p2p, files and
/// variables still have it. A path that exists as it is written stays. Otherwise refused, because they would make a
/// folder of that name: ~user, $VARIABLE, quotes around the path, blanks at its ends.
[[nodiscard]] Result<std::string> written_path(std::string_view text, std::string_view home);

/// What Debian gives to system users as home folder; it never exists.
inline constexpr std::string_view no_home = "/nonexistent";

/// The folder that ~ stands for: `variable`, the value of HOME, or without it what the system has on record for this
/// user. Empty when the user has none.
[[nodiscard]] std::string home_folder(std::string_view variable);

/// What is within the quotes, if one pair is around the whole text; else the text.
[[nodiscard]] std::string_view unquoted(std::string_view text) noexcept;

/// The value that an environment variable is meant to have. Files of variables leave at it what a shell or systemd would
/// remove: Docker the quotes of NAME="value" and blanks, Windows a \r. The path of a file that exists stays.
[[nodiscard]] std::string_view written_variable(std::string_view text);

}  // namespace p2p
