// The settings of a node as text and as documents: for the command line, GET /config and a template
// file. Secrets are masked.
#pragma once

#include <string>
#include <vector>

#include "config/config_keys.hpp"

namespace p2p {

/// The value in TOML syntax; in parentheses when it is not a plain value: "(set, 43 characters)", "(stderr)".
[[nodiscard]] std::string config_value_text(const ConfigKey& key, const Config& config);
/// The default, in the same form.
[[nodiscard]] std::string config_default_text(const ConfigKey& key);

/// {"key", "value", "origin", "default", "reload"}, and "after_restart" when a change waits for a restart.
[[nodiscard]] Value config_key_document(const ConfigKey& key, const Config& config);
/// {"keys": [...], "total"}: the body of GET /config.
[[nodiscard]] Value config_document(const Config& config);

/// A summary of where the settings come from: "flag --verbose, env JWT_SECRET_KEY, rest defaults".
[[nodiscard]] std::string config_origin_text(const Config& config);

/// A config file with all keys, their descriptions and defaults, all commented out.
[[nodiscard]] std::string config_template();

}  // namespace p2p
