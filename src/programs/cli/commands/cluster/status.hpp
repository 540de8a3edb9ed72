// The text of `status`: problems first, each with a command to look into it; then the node, the cluster, its
// services and its traffic.
#pragma once

#include <string>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/terminal.hpp"
#include "service_layer/status/problem_list.hpp"

namespace p2p {

/// `status` combines the responses of several routes: "health" (/health), "cluster" (/cluster/status),
/// "nodes" (/cluster/nodes), "services" (/services) and "figures" (from /metrics). Optional: "ready_checks"
/// when the node is not ready, "seeds" (the coordinators it tries to join) when it reaches none, "cluster_problems"
/// (/cluster/problems) unless the node is too old for it, or "problems_error" if that request has failed.
[[nodiscard]] std::string status_page(const Value& status, WallTime now, const Terminal& terminal);

}  // namespace p2p
