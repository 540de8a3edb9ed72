// The commands that end a problem of a service, a deployment or a drained machine. They can be run as they are, once the
// placeholders FOLDER, FILE, NODE, NODES and N are filled in. tests/network/advice_test.py runs each of them.
//
// Pure. Threads: any.
#pragma once

#include "service_layer/status/problem_rows.hpp"

namespace p2p {

/// The row of `list.problems` from which `problem` was worded; null if there is none.
[[nodiscard]] const ProblemRow* row_of_problem(const Problem& problem, const ProblemList& list);

/// Whether the service has failed to load because its machine has no usable value for one of its variables.
[[nodiscard]] bool is_lack_of_variable(const ProblemReason& reason);

/// Sets `fixes` in `list.summary`, whose `actions` must be set. `deployments`: DeploymentReader::outlines.
void add_problem_fixes(ProblemList& list, const Value& deployments);

}  // namespace p2p
