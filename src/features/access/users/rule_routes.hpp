// The routes with which administrators manage rules, and users learn what they may do.
#pragma once

#include <vector>

#include "service_layer/route.hpp"

namespace p2p {

class AccessControl;
struct AccessContext;

/// `control` is null in local mode.
[[nodiscard]] std::vector<Route> rule_routes(const AccessContext& node, AccessControl* control);
/// One of `rule_routes`.
[[nodiscard]] Route addition_batch_route(const AccessContext& node, AccessControl* control);

}  // namespace p2p
