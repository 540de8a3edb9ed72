// The options with which a node joins a cluster. `coordinator`, `worker` and `setup` share them.
#pragma once

#include <vector>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/settings/config_sources.hpp"
#include "cli/settings/environment.hpp"

namespace p2p {

/// The join token of --join-token, --join-token-file, P2P_JOIN_TOKEN, P2P_JOIN_TOKEN_FILE or systemd's credential
/// join_token; empty when there is none.
[[nodiscard]] Result<Secret> read_join_token(const Invocation& args, const Environment& environment);

/// --hub, --proxy, --roaming and --site, and the settings that they give.
[[nodiscard]] std::vector<Option> dial_out_options();
[[nodiscard]] std::vector<FlagSetting> dial_out_settings(const Invocation& args);

}  // namespace p2p
