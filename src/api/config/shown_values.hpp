// Lets `config set` take a value as `config show` prints it. Nodes of every release read the stored text as an environment
// variable, so it is rewritten in that form before a job sends it.
//
// Pure. Threads: any.
#pragma once

#include "config/config_keys.hpp"

namespace p2p {

/// The text to store, or null if `text` is how a setting without a value is shown. A text in no shown form stays as it is.
/// No error contains the value.
[[nodiscard]] Result<Value> stored_setting_of(const ConfigKey& key, const std::string& text);

/// The same for each text of a job's `config`. All else is left to `check_setting_changes`.
[[nodiscard]] Result<Value> stored_settings_of(Value changes);

/// Whether the setting can hold a secret, or `text` has a URL with credentials.
[[nodiscard]] bool is_secret_setting(const ConfigKey& key, std::string_view text);

}  // namespace p2p
