// Which of the caller's variables a command gets. This prevents accidents, such as root's files in the node's home
// folder. It is no security boundary: the caller can run `env NAME=VALUE COMMAND`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace p2p::root_helper {

/// Whether NAME=VALUE changes which libraries a program loads. The caller is told that it is left out.
[[nodiscard]] bool is_for_loader(std::string_view variable);

/// The helper's `own` variables, overridden by the caller's, except those for the loader and those that describe the
/// caller's account or systemd unit.
[[nodiscard]] std::vector<std::string> command_variables(const std::vector<std::string>& own,
                                                         const std::vector<std::string>& callers);

/// The environment of this process.
[[nodiscard]] std::vector<std::string> own_variables();

}  // namespace p2p::root_helper
