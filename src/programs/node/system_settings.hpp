// Converts the settings `system.*` of a node to service settings, since the built-in service has no
// service.toml.
#pragma once

#include "config/config.hpp"
#include "framework/service_settings.hpp"

namespace p2p {

/// If `execute` is false, the methods that run commands are disabled.
[[nodiscard]] ServiceSettings system_settings(const SystemConfig& config);

}  // namespace p2p
