// The last steps of `setup`: starting the unit of a packaged node, and waiting until the node works.
#pragma once

#include <chrono>
#include <string>

#include "cli/cli_context.hpp"
#include "cli/commands/setup/packaged_node.hpp"

namespace p2p {

/// Enables and starts the unit. A running one is restarted if `has_changed`. The error quotes the node's log.
[[nodiscard]] Result<void> start_packaged_node(const PackagedUnit& unit, bool has_changed,
                                               const Clock& clock);

/// For a worker that is to join another cluster: conflict if a coordinator of its own cluster is running.
[[nodiscard]] Result<void> check_is_orphaned(const PackagedUnit& unit, const std::string& state_dir,
                                             const Clock& clock);

struct StartedNode {
  std::string id, address;
  std::string coordinator;  ///< its address; this node's own on a coordinator
  bool has_partners = false;
};

/// Waits until the node responds and, if it is a worker, until it and a coordinator reach each other. After `timeout`
/// the error says what is missing.
[[nodiscard]] Result<StartedNode> wait_until_joined(const PackagedUnit& unit, const std::string& state_dir,
                                                    std::chrono::milliseconds timeout, CliContext& cli);

}  // namespace p2p
