// Makes a line of a command's output safe for the terminal.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

/// Removes escape sequences (ECMA-48) whole, in their 7-bit and 8-bit forms, and escapes other control characters except
/// the tab. Of a line that redraws itself only the last state remains: "loading 10%\rdone" is "done".
[[nodiscard]] std::string job_line_text(std::string_view text);

/// Whether the bytes are printable ASCII, tabs and line feeds only, so that job_line_text would change no line.
[[nodiscard]] bool is_plain_ascii(std::string_view bytes) noexcept;

}  // namespace p2p
