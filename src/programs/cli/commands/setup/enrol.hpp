// The first steps of `setup`: joining the cluster, and writing the settings of a packaged node. The join happens in this
// process, so the token is never written to a file.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/secrets/secret.hpp"
#include "cli/cli_context.hpp"
#include "cli/commands/setup/packaged_node.hpp"
#include "model/differences.hpp"

namespace p2p {

struct EnrolOrder {
  std::vector<FlagSetting> settings;  ///< to be written to config.toml
  Secret token;                       ///< may be empty
  std::chrono::milliseconds timeout{0};
  Preview preview{};  ///< if set, nothing is changed and the token is not sent
};

struct EnrolResult {
  std::string state_dir;
  bool has_changed = false;  ///< a running node must be restarted
  std::string node_id{};     ///< in a dry run; empty if the node chooses it when it starts
  bool would_join = false;
};

/// A worker leaves a cluster that has lost its coordinators if the token is for another one.
/// config.toml is written last, so it stays as it is when a setting is invalid or the machine cannot join.
[[nodiscard]] Result<EnrolResult> enrol_packaged_node(const PackagedUnit& unit, EnrolOrder order,
                                                      CliContext& cli);

}  // namespace p2p
