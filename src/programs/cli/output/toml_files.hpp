// Writes TOML files that people review, and that read_toml reads back unchanged. Control characters are always escaped.
#pragma once

#include <string>
#include <string_view>

#include "base/text/toml.hpp"

namespace p2p {

/// In quotes if it needs them.
[[nodiscard]] std::string toml_key(std::string_view key);
/// A value on one line. Also escapes the dots, if there are more than read_toml accepts in a line.
[[nodiscard]] std::string toml_line(const Value& value);
/// Without escapes and on several lines, if the text then reads back unchanged.
[[nodiscard]] std::string readable_toml(const Value& value);
/// The members of the table with the heading `path`, sorted. Objects and lists of them get headings; null is left out.
[[nodiscard]] std::string toml_members(const std::string& path, Object members);

/// The first value that JSON cannot represent, or null. An unquoted date would otherwise be read as an omitted member.
[[nodiscard]] const TomlNode* unsupported_in(const TomlNode& node);

}  // namespace p2p
