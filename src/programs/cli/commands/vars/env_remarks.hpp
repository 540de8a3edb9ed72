// What is wrong with a line of a .env file, and where a shell would read it differently. No text quotes the line.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace p2p {

/// Warnings about a value as it is written, without the quotes. Each continues a sentence that begins with the name.
[[nodiscard]] std::vector<std::string_view> unquoted_env_remarks(std::string_view written);
[[nodiscard]] std::vector<std::string_view> double_quoted_env_remarks(std::string_view written);

/// Why a line without `=` is refused.
[[nodiscard]] std::string_view env_line_mistake(std::string_view line);
/// Why this is not the name of a variable.
[[nodiscard]] std::string env_name_mistake(std::string_view name);

}  // namespace p2p
