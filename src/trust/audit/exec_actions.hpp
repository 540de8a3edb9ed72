// The actions of the records that a node writes about the commands of an exec channel.
#pragma once

#include <string_view>

namespace p2p {

inline constexpr std::string_view audit_exec_command_action = "exec.command";
/// Sums up the commands of one channel.
inline constexpr std::string_view audit_exec_end_action = "exec.end";

}  // namespace p2p
