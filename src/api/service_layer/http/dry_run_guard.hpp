// Keeps a request for a dry run from a handler that would ignore it and make the change.
#pragma once

#include "service_layer/route.hpp"

namespace p2p {

/// Makes the route refuse `dry_run` in its query unless it declares that parameter, and in its body unless dry_run_guard.cpp lists
/// the route. Calls of methods and requests between nodes are left alone.
void guard_dry_runs(Route& route);

}  // namespace p2p
