// Searches for text that a user has typed, ignoring case in any alphabet. Link the library p2p_text_search.
//
// Threads: any.
// Limits: case is folded letter by letter, so "ß" does not find "SS". If the wanted text is not UTF-8, or has more than
// 8 KiB, which no URL can carry, only its ASCII letters match in either case.
#pragma once

#include <string_view>

namespace p2p {

/// `wanted` must have passed through `lower_case`. Every text contains the empty one.
[[nodiscard]] bool contains_ignoring_case(std::string_view text, std::string_view wanted);

}  // namespace p2p
