// Asks the nodes for their problems, for GET /cluster/problems and for those that show the same list.
//
// Threads: the main loop.
#pragma once

#include <functional>

#include "fleet/broadcast.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/node_view.hpp"
#include "service_layer/status/problem_rows.hpp"

namespace p2p {

/// `done` gets the document of that route. `node` and `clock` must outlive the requests.
void read_problems(NodeView& node, const Clock& clock, BroadcastOrigin origin, const NodeFilter& filter,
                   std::function<void(ProblemList list)> done);

}  // namespace p2p
