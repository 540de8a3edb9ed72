// Decides between the two meanings of a line such as `nodes ls`: the node named "ls", or the alias.
#pragma once

#include "cli/command_line/invocation.hpp"

namespace p2p {

/// Whether the node, service, user or folder exists that the first argument of `args` names. Objects that the user may
/// not list count as missing, and so do kinds that cannot have such a name.
[[nodiscard]] Result<bool> names_existing_object(const Invocation& args, CliContext& cli);

}  // namespace p2p
