// The file that holds stubs. Its first line marks it as generated, and no other file is ever replaced.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p::stubs {

/// `comment`: what begins a comment in the file's language.
[[nodiscard]] std::string first_line(std::string_view comment);

/// The text as it was generated, even if Git or an editor has changed its encoding or line endings. Empty if there is no
/// file. A file that was not generated is an error.
[[nodiscard]] Result<std::string> read_stub_file(const std::string& path, std::string_view comment);

/// Atomic. Follows a link, and keeps the mode of an existing file.
[[nodiscard]] Result<void> write_stub_file(const std::string& path, std::string_view text);

}  // namespace p2p::stubs
