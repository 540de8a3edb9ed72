// The configuration that a node started here would use, for commands that need settings but no running node.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "node/config.hpp"

namespace p2p {

/// invalid_params when it has errors; the member `errors` lists them.
[[nodiscard]] Result<Config> local_config();

inline constexpr std::string_view packaged_state_dir = "/var/lib/p2p_admin";

/// The state directory that a node uses on this machine: `own` or, as root can see, that of the packaged service. One in
/// network mode is preferred, as it is when a command connects to a node.
[[nodiscard]] std::string state_dir_in_use(const std::string& own);

}  // namespace p2p
