// Starts a task (task.hpp), directly or through the privileged helper p2p_as_root.
//
// Threads: any; it blocks until the task runs, for 20 s at most.
#pragma once

#include "channel/channel_host.hpp"

namespace p2p {

/// `program`: the path of p2p_admin. The errors are those of ChannelHost::start_task.
[[nodiscard]] Result<UniqueFd> launch_task(const std::string& program, const TaskRequest& request);

}  // namespace p2p
