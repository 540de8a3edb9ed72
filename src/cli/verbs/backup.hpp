// The handlers of `backup` and `restore`.
#pragma once

#include "cli/cli_context.hpp"
#include "cli/invocation.hpp"

namespace p2p {

Result<int> back_up_state(const Invocation& args, CliContext& cli);
Result<int> restore_backup(const Invocation& args, CliContext& cli);

}  // namespace p2p
