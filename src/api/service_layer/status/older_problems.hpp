// Nodes of release 1.3.0 and earlier report a problem with only a kind and a text. This is the one place that classifies
// problems by their text. Subject and scope are those that 1.3.0 derives, also if the code remains `unclassified`.
//
// Pure. Threads: any.
#pragma once

#include "service_layer/status/problem_rows.hpp"

namespace p2p {

[[nodiscard]] ProblemIdentity older_identity(const ProblemRow& row, bool is_warning);
[[nodiscard]] ProblemIdentity older_identity(const Problem& row);

}  // namespace p2p
