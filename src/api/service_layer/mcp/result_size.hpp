// Shortens the results of tools, so that they fit into an assistant's context. All sizes are bytes of JSON, in which one
// character may need six.
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p::mcp {

/// Of a result's text. Some clients refuse more than 25,000 tokens.
inline constexpr std::size_t max_result_bytes = 48 * 1024;
/// Of a page of output or rows, which leaves room for the result's other members.
inline constexpr std::size_t max_page_bytes = 32 * 1024;

/// As many whole characters as fit into a JSON string of `bytes`, without its quotes.
[[nodiscard]] std::string_view fitting_prefix(std::string_view text, std::size_t bytes);
/// True also at the end of the text.
[[nodiscard]] bool is_character_start(std::string_view text, std::size_t offset);

/// A notice that names `result_id`, followed by the start of the text.
[[nodiscard]] std::string shortened_text(std::string_view text, std::string_view result_id);
/// Cuts the ends off the largest lists and strings of an object, and reports that in `summary` and `truncated`.
/// A member `output` of up to one page stays whole, because the result's cursor points to its end.
[[nodiscard]] std::string shortened_object(std::string_view text, std::string_view result_id);

}  // namespace p2p::mcp
