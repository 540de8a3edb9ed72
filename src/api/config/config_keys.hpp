// ConfigKey: the description of one setting: its name, type, valid values, and the effect of changing it. The
// table of all keys is in config_keys.cpp. Config files, environment variables, `config show | init`, GET
// /config and the table in the guide are based on it.
//
// A value is given as a Value: with its type when it comes from TOML, or as text from a variable or a flag
// (see `value_of_text`).
//
// Threads: any; immutable.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "config/config.hpp"

namespace p2p {

enum class ConfigKind { boolean, integer, duration, size, text, list, table };

struct ConfigKey {
  std::string_view name;  ///< "http.max_body"
  ConfigKind kind = ConfigKind::text;
  std::int64_t min = 0, max = 0;  ///< of numbers; durations in nanoseconds, sizes in bytes
  bool zero_is_off = false;       ///< of durations and sizes: 0 is valid beside the range
  /// of texts: "an IP address"; with `|` between words it is the list of valid values
  std::string_view expected{};
  bool (*is_valid)(std::string_view) = nullptr;  ///< checks texts, and the items of a list
  std::string_view effect{};                     ///< what changing it means: one sentence without a full stop
  std::string_view default_text{};               ///< describes the default when it is not a fixed value
  /// a variable of the first implementation, which has priority over P2P_<SECTION>_<KEY>
  std::string_view legacy_env{};
  bool reload = false;  ///< can change while the node runs (SIGHUP)
  bool secret = false;  ///< its value is never shown

  /// Stores the value; invalid_params with "must be ..." when it is not valid.
  Result<void> (*read)(const ConfigKey&, Config&, const Value&) = nullptr;
  /// The value as a document for TOML and JSON; null when it is not set. Secrets are masked.
  Value (*get)(const Config&) = nullptr;
  bool (*is_equal)(const Config&, const Config&) = nullptr;
  void (*move)(Config& from, Config& to) = nullptr;

  [[nodiscard]] bool is_in_range(std::int64_t number) const {
    return (number >= min && number <= max) || (zero_is_off && number == 0);
  }
  [[nodiscard]] std::string_view section() const { return name.substr(0, name.find('.')); }
  [[nodiscard]] std::string_view leaf() const { return name.substr(name.find('.') + 1); }
};

[[nodiscard]] std::span<const ConfigKey> config_keys() noexcept;
[[nodiscard]] const ConfigKey* find_config_key(std::string_view name) noexcept;

/// The error for an unknown key: why it is not supported yet, or the nearest known key.
[[nodiscard]] std::string unknown_config_key(std::string_view name);
/// Why a documented key is not supported in this version; empty for other names.
[[nodiscard]] std::string_view reserved_config_key(std::string_view name) noexcept;

/// Whether it is a section, such as "http", including sections of keys that are not supported yet.
[[nodiscard]] bool is_config_section(std::string_view name) noexcept;

/// The environment variable of a key: "P2P_HTTP_MAX_BODY".
[[nodiscard]] std::string config_env(std::string_view name);

/// The known name nearest to a mistyped one; empty when none is near.
[[nodiscard]] std::string nearest_config_key(std::string_view name);

/// Describes the valid values: "a whole number from 0 to 65535".
[[nodiscard]] std::string expected_text(const ConfigKey& key);

/// Whether its value is the path of a file or folder.
[[nodiscard]] bool holds_path(const ConfigKey& key) noexcept;

/// Converts the text of a variable or a flag to the Value that TOML would give. Lists are separated by
/// commas or blanks, tables are KEY=VALUE,KEY=VALUE.
[[nodiscard]] Result<Value> value_of_text(const ConfigKey& key, std::string_view text);
/// The same for a flag that was given several times: a list gets all values, a table one member from each;
/// otherwise the last one counts.
[[nodiscard]] Result<Value> value_of_texts(const ConfigKey& key, std::span<const std::string> texts);

/// Where the value comes from; "default" if it was not set.
[[nodiscard]] std::string_view origin_of(const Config& config, const ConfigKey& key);

}  // namespace p2p
