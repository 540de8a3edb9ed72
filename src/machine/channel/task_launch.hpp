// Starts a task (task.hpp), directly or through the privileged helper p2p_as_root.
//
// Threads: any; it blocks until the task runs, for 20 s at most.
#pragma once

#include "channel/channel_host.hpp"

namespace p2p {

/// Whether a task can have a `user`: the node runs as root, or the root socket is on.
[[nodiscard]] bool can_switch_account();
/// invalid_params if the machine has no such account; forbidden if `is_by_rule` and the node itself runs under it.
[[nodiscard]] Result<void> check_task_account(const std::string& user, bool is_by_rule);

/// `program`: the path of p2p_admin. The errors are those of ChannelHost::start_task.
[[nodiscard]] Result<UniqueFd> launch_task(const std::string& program, const TaskRequest& request);
/// The second half of that, for a task whose process has been started with the other end of `socket`.
[[nodiscard]] Result<UniqueFd> greet_task(UniqueFd socket, const TaskRequest& request);

}  // namespace p2p
