// The entries [[settings]] of cluster.toml.
//
// Pure. Threads: any.
#pragma once

#include <vector>

#include "base/text/toml.hpp"
#include "bridge/node_selector.hpp"
#include "config/config_keys.hpp"

namespace p2p {

struct SettingsEntry {
  struct Setting {
    const ConfigKey* key = nullptr;
    Value value{};  ///< in its normal form; null: a secret, which the file only names
    const TomlNode* node = nullptr;
  };

  NodeSelector select{};
  std::vector<Setting> settings{};
  Value pace{};  ///< the rollout options, as members of POST /jobs
  const TomlNode* node = nullptr;
};

/// No error contains a value.
[[nodiscard]] Result<std::vector<SettingsEntry>> read_settings_entries(const TomlNode& section);
/// The JSON Schema of the section. `named` must have the API's schemas.
[[nodiscard]] Value settings_entries_schema(Value& named);

/// The one form of all spellings of a value, as `config show` prints it. Not for secrets, which it would mask.
[[nodiscard]] Result<Value> normal_setting(const ConfigKey& key, const Value& value);

}  // namespace p2p
