// Asks nodes for their copies of services, with the rights of a request's user.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <string>

#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {

using OnCopy = std::function<void(const std::string& service, Value row)>;

/// `on_copy` gets a copy_row for each copy of `service`, or of all services if it is empty. That includes the last
/// known copies of nodes that do not respond. `done` gets the outcome for each node, as from read_nodes.
void read_copies(ApiContext& api, const Request& request, const NodeFilter& nodes, const std::string& service,
                 OnCopy on_copy, std::function<void(Array accounts)> done);

}  // namespace p2p
