// ManagedFile: finds, reads and writes the values of `config set` for the node in this process.
//
// Threads: any. Lifetime: it outlives the node that uses `store`.
#pragma once

#include <mutex>

#include "cli/cli_context.hpp"
#include "cli/settings/config_sources.hpp"
#include "config/managed_settings.hpp"

namespace p2p {

class ManagedFile {
 public:
  ManagedFile(ConfigSources sources, CliContext& cli);

  /// All sources, checked as at a start. `values` replace those of the file.
  [[nodiscard]] Result<Config> read(std::optional<ManagedSettings::Texts> values = {});

  ManagedStore store;

 private:
  [[nodiscard]] Result<Config> check(const ManagedSettings::Texts& values, CliContext& cli);
  [[nodiscard]] Result<void> save(const ManagedSettings& settings) const;

  std::mutex mutex_;  // guards sources_
  ConfigSources sources_;
  std::string state_dir_;
  const bool is_packaged_;
};

/// The files of tls.cert and tls.key, read as a node does.
[[nodiscard]] Result<void> check_certificate(const Config& config, WallTime now);

}  // namespace p2p
