// GET /cluster/nodes/{id}/history, and the request with which a node gets the history of another one.
#pragma once

#include <functional>

#include "feature/feature.hpp"
#include "history/steps.hpp"

namespace p2p::history {

using ReadOwnHistory = std::function<void(const Range& range, NodeDone done)>;

void add_history_routes(NodeContext& node, const ReadOwnHistory& read_own);

}  // namespace p2p::history
