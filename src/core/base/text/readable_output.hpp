// Makes a line that a program has written for a terminal readable elsewhere. Pure.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

/// Removes colour codes, other complete escape sequences (ECMA-48), and a carriage return at the end. Other control
/// characters remain, so the result must still be escaped for a terminal.
[[nodiscard]] std::string without_terminal_codes(std::string_view line);

/// Replaces each tab with spaces, up to the next multiple of eight characters.
[[nodiscard]] std::string with_expanded_tabs(std::string_view line);

}  // namespace p2p
