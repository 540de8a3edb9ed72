// ConfigSources: the flags, environment and files that a node's configuration is read from. Kept while the
// node runs: SIGHUP reads the files again, with the flags and environment of the start.
//
// Threads: `read` may run on any thread, but not concurrently.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "cli/settings/config_reader.hpp"
#include "cli/settings/environment.hpp"
#include "config/config.hpp"

namespace p2p {

inline constexpr const char* system_config_file = "/etc/p2p_admin/config.toml";

struct ConfigSources {
  struct File {
    std::string path;
    bool required = false;  ///< named by the user: an error when missing
  };

  Environment environment;
  std::vector<FlagSetting> flags;
  std::vector<File> files;  ///< later ones override earlier ones
  std::string role = "coordinator";
  int ready_fd = -1;
  std::string managed_file;  ///< has the values of `config set`; empty: none
  std::optional<std::map<std::string, std::string>> managed_values;  ///< instead of those in that file

  /// /etc/p2p_admin/config.toml, then the file named by `config_flag` (--config) or P2P_CONFIG.
  static std::vector<File> default_files(const Environment& environment, const std::string& config_flag);

  /// Priority: flags, environment, `config set`, files, defaults. Returns all errors at once (ConfigReader::finish).
  [[nodiscard]] Result<Config> read() const;
};

/// Where a node keeps the values of `config set`. That of a packaged node belongs to root, as its config.toml does.
[[nodiscard]] std::string packaged_managed_file(const std::string& role);
[[nodiscard]] std::string own_managed_file(const std::string& state_dir, std::uint16_t port);

/// The configuration that a node started here would use, for commands that need no running node.
/// invalid_params when it has errors; the member `errors` lists them.
[[nodiscard]] Result<Config> local_config();

inline constexpr std::string_view packaged_state_dir = "/var/lib/p2p_admin";

/// The state directory that a node uses on this machine: `own` or, as root can see, that of the packaged service. One in
/// network mode is preferred, as it is when a command connects to a node.
[[nodiscard]] std::string state_dir_in_use(const std::string& own);

}  // namespace p2p
