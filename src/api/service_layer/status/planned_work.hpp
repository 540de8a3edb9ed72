// What a running rollout does on purpose is no problem. What goes wrong in it has rows of its own, which stay.
//
// Pure. Threads: any.
#pragma once

#include "service_layer/status/problem_rows.hpp"

namespace p2p {

/// Removes the rows that only describe a running rollout. `deployments`: DeploymentReader::outlines.
void drop_planned_work(ProblemList& list, const Value& deployments);
/// The same for `list.summary`: a node counts as starting while a rollout starts a service on it that has no running copy.
void drop_planned_start(ProblemList& list, const Value& deployments);

}  // namespace p2p
