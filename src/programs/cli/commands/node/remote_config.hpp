// config set | unset, and config show with selectors: the settings of running nodes.
#pragma once

#include "cli/connection/node_session.hpp"
#include "config/config_keys.hpp"

namespace p2p {

[[nodiscard]] Result<int> show_remote_config(const Invocation& args, CliContext& cli,
                                             const std::vector<const ConfigKey*>& keys);
[[nodiscard]] Command config_change_command(bool is_set);

}  // namespace p2p
