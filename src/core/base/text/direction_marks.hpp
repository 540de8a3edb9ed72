// The Unicode characters that reorder or break the text after them, so that a terminal shows something other than what it says:
// embeddings, overrides and isolates (U+202A to U+202E, U+2066 to U+2069), and the separators U+2028 and U+2029.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

/// Whether `text` begins with one of them. Each has three bytes in UTF-8.
[[nodiscard]] bool starts_with_direction_control(std::string_view text) noexcept;

/// Writes them as \u202e, which in a JSON string means the same. All other bytes stay as they are.
[[nodiscard]] std::string escape_direction_controls(std::string_view text);

}  // namespace p2p
