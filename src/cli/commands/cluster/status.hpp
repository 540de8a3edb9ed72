// The text of `status`: problems first, each with a command to look into it; then the node, the cluster, its
// services and its traffic.
#pragma once

#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "base/clock.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/problem_texts.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

/// `status` combines the responses of several routes: "health" (/health), "cluster" (/cluster/status),
/// "nodes" (/cluster/nodes), "services" (/services) and "figures" (from /metrics). Optional: "ready_checks"
/// when the node is not ready, "seeds" (the coordinators it tries to join) when it reaches none, "cluster_problems"
/// (/cluster/problems) unless the node is too old for it.
[[nodiscard]] std::string status_page(const Value& status, WallTime now, const Terminal& terminal);

[[nodiscard]] std::vector<Problem> problems_of(const Value& status, WallTime now,
                                               std::size_t max_names = all_names);

}  // namespace p2p
