// ManagedSettings: the values of `config set`, which rank above the configuration files and below the environment. They are
// in a JSON file of their own. A packaged node can write it only through the root socket.
//
// Threads: any.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "config/config_keys.hpp"

namespace p2p {

inline constexpr std::string_view managed_origin = " (config set)";  ///< follows the file's name in an origin
[[nodiscard]] bool is_managed(const Config& config, std::string_view key);

struct ManagedSettings {
  static constexpr std::size_t max_bytes = std::size_t{96} << 10;  ///< the file is one argument of a command
  using Texts = std::map<std::string, std::string>;  ///< by key, written as in environment variables

  Texts values{};
  Texts proven{};           ///< the last values with which the node has reached its cluster
  std::int64_t starts = 0;  ///< with values that are on trial
  std::string restored{};   ///< what was undone and why; the next change clears it
  bool is_alone = false;    ///< at the time of the change, the node had no cluster to lose

  [[nodiscard]] bool is_on_trial() const { return values != proven; }
  /// `values` after `changes` that `check_setting_changes` has accepted.
  [[nodiscard]] Texts values_with(const Value& changes) const;
  /// Back to the proven values.
  [[nodiscard]] ManagedSettings undone(const std::string& why) const;
  [[nodiscard]] std::string text() const;
  /// Empty if the file does not exist.
  [[nodiscard]] static Result<ManagedSettings> read(const std::string& path);
};

/// What a running node needs to change them. Except for `adopt`, the functions block.
struct ManagedStore {
  bool is_read_at_start = false;  ///< false: the file depends on a port that is chosen later
  bool needs_restart = false;     ///< the node sets it before it stops in order to use restored values
  std::function<void(std::uint16_t port)> adopt{};
  std::function<Result<ManagedSettings>()> load{};
  std::function<Result<void>(const ManagedSettings&)> save{};
  /// The configuration that a start with these values would have, or why it would fail.
  std::function<Result<Config>(const ManagedSettings::Texts&)> check{};
};

/// Checks what does not depend on the machine. `changes`: an object with a text for each key, or null to unset it. No error
/// contains a value.
[[nodiscard]] Result<void> check_setting_changes(const Value& changes);

}  // namespace p2p
