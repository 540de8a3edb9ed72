// The one list of what is wrong with the cluster: the member `summary` of GET /cluster/problems. `status`, `doctor`, the
// dashboard, MCP and the metric p2p_cluster_problems show it. If the response has no such
// member, the command line calls the same function.
//
// Pure. Threads: any.
#pragma once

#include <vector>

#include "service_layer/status/problem_texts.hpp"

namespace p2p {

/// Problems first, then warnings. `status` has "cluster" (/cluster/status), "nodes" (rows of /cluster/nodes),
/// "services" (rows of /services) and "cluster_problems" (/cluster/problems), whose `summary` is used if it has one.
/// Optional: "ready_checks" of the node, and "seeds", the coordinators that it tries to join.
[[nodiscard]] std::vector<Problem> problems_of(const Value& status, WallTime now,
                                               std::size_t max_names = all_names);

/// Whether the connected node's own documents show this problem too, so that a command that prints those can omit it.
[[nodiscard]] bool is_in_own_documents(const Problem& problem, const Value& nodes);

/// The `summary` for the other members of `list`. `status`: as for `problems_of`, without "cluster_problems".
[[nodiscard]] std::vector<Problem> problem_summary(const Value& status, const ProblemList& list,
                                                   WallTime now);

/// The hint, followed by the code as a comment of the shell.
[[nodiscard]] std::string hint_with_code(const Problem& problem);

}  // namespace p2p
