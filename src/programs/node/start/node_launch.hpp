// Runs a node in this process: reads its settings, waits for its address, joins the cluster if it has a token, and runs
// P2PAdminSystem. If new values of `config set` fail, it starts the node again with the earlier ones.
//
// Threads: the calling thread becomes the main loop.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "config/config.hpp"
#include "config/managed_settings.hpp"
#include "node/start/print_message.hpp"

namespace p2p {

/// What the command line has parsed, and how it prints.
struct NodeLaunch {
  const Clock& clock;
  const Secret& join_token;  ///< empty: none
  ManagedStore& store;
  /// Reads and checks all sources of settings, on any thread. `values` replace the saved ones of `config set`.
  std::function<Result<Config>(const std::optional<ManagedSettings::Texts>& values)> read_config;
  bool has_coord_flag = false;
  bool has_systemd = false;  ///< it restarts the process when the node asks for that
  PrintMessage print;
  std::function<void(const Error&)> print_error;
  /// Shows P2PAdminSystem::introduction, which may be empty.
  std::function<void(const std::string& text, const std::string& state_dir)> introduce;
};

/// Protects the keys in memory: no core dumps, and no access by other processes of the same user. Call it before reading a secret.
void keep_memory_private();

/// Returns the exit status once the node has stopped or was refused, or an error that has not been printed yet.
[[nodiscard]] Result<int> launch_node(const NodeLaunch& launch);

}  // namespace p2p
