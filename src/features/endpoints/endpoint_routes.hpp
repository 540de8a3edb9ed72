// GET /endpoints.
#pragma once

#include "endpoints/endpoint_list.hpp"
#include "feature/feature.hpp"

namespace p2p {

void add_endpoint_routes(NodeContext& node, const std::function<EndpointList()>& current);

}  // namespace p2p
