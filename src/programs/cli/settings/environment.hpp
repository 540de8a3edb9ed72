// Environment: the environment variables that configure a node, read once at the start. Those with secrets
// are removed from the process's environment, so that neither child processes nor readers of
// /proc/PID/environ see them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/secrets/secret.hpp"
#include "config/config.hpp"

namespace p2p {

class Environment {
 public:
  /// Reads and removes the secrets of this process's environment. Call it once: a second call finds no
  /// secrets.
  [[nodiscard]] static Environment capture();

  Environment() = default;
  /// Sets a variable here, not in the process; for tests.
  Environment& set(std::string name, std::string value);

  /// None when it is not set; an empty text when it is set but empty. Without quotes around it (`written_variable`),
  /// except for the secrets that sign tokens.
  [[nodiscard]] std::optional<std::string_view> find(std::string_view name) const;
  /// Empty when it is not set.
  [[nodiscard]] std::string_view get(std::string_view name) const { return find(name).value_or(""); }

  [[nodiscard]] const std::map<std::string, Secret, std::less<>>& all() const noexcept { return variables_; }
  /// The variables that services may request by name: all except those of the node.
  [[nodiscard]] std::map<std::string, std::string, std::less<>> for_services() const;

 private:
  std::map<std::string, Secret, std::less<>> variables_;       // of the node; any may contain a secret
  std::map<std::string, std::string, std::less<>> unrelated_;  // without a meaning for the node
};

/// $XDG_STATE_HOME/p2p_admin or ~/.local/state/p2p_admin.
[[nodiscard]] std::string default_state_dir(const Environment& environment);

/// Finds the SDK beside the program (build tree) or in the installation prefix, and sets its paths in
/// `config`.
void find_sdk(Config& config);

}  // namespace p2p
