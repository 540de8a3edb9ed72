// Runs a copy on its nodes: one thread and one channel for each node that is being copied to or from.
#pragma once

#include <string>
#include <vector>

#include "cli/commands/files/copy_plan.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

struct CopyNode {
  std::string id;
  bool is_off = false;
  bool is_relay = false;  ///< what the client sends passes through it, so it serves no other node
};

/// Prints the results, and returns the exit status. `user`: of --as. `lists_files`: as in CopyReport.
[[nodiscard]] Result<int> run_copy(CliContext& cli, NodeSession& session, CopyPlan plan,
                                   std::vector<CopyNode> nodes, const std::string& user, bool lists_files);

}  // namespace p2p
