// --node @hosts.txt: names, globs and ranges from a file, in which `#` starts a comment.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/command_line/invocation.hpp"

namespace p2p {

/// Never empty: a file without names is invalid_params, because no --node at all would select every machine.
[[nodiscard]] Result<std::vector<std::string>> parse_node_file(std::string_view bytes);

/// `given`, with the names in the file in the place of each @FILE and !@FILE. `option` is only for errors.
[[nodiscard]] Result<std::vector<std::string>> with_node_files(const std::vector<std::string>& given,
                                                               const std::string& option);

/// Replaces each @FILE and !@FILE in --node. It is not part of parsing, which is repeated, because FILE may be a pipe.
[[nodiscard]] Result<void> expand_node_files(Invocation& args);

}  // namespace p2p
