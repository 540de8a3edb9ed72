// The cluster checks of `doctor`: whether all nodes are alive, healthy and of one version, and the network between
// them.
#pragma once

#include "cli/commands/doctor/report.hpp"
#include "cli/output/cells.hpp"
#include "client/p2p_client.hpp"
#include "service_layer/status/problem_texts.hpp"

namespace p2p {

/// Also checks the node's Redis. `max_names`: of nodes in one line. False when the node does not tell, because the caller may not know.
bool check_cluster(P2PClient& node, DoctorReport& report, std::size_t max_names = all_names);

/// `nodes` is the response of GET /cluster/nodes, `status` that of GET /cluster/status.
void report_members(const Value& nodes, const Value& status, DoctorReport& report,
                    std::size_t max_names = all_names);

}  // namespace p2p
