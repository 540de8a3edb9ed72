// Maps the options of `coordinator` and `worker` to settings, and collects the sources of the configuration.
#pragma once

#include "cli/command_line/invocation.hpp"
#include "cli/settings/config_sources.hpp"

namespace p2p {

/// invalid_params for a wrong value of --ready-fd, which is not a setting.
[[nodiscard]] Result<ConfigSources> node_sources(const Invocation& args, Environment environment);

}  // namespace p2p
