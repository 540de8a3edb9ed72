// Whether a rollout or a rollback leaves a service without a copy for a while, because its old version stops before the new one
// starts.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>

#include "deploy/table/fleet.hpp"

namespace p2p {

/// The warning for the plan, if there is such a gap. `current` may be null.
[[nodiscard]] std::optional<std::string> gap_warning(const Deployment* current, const Deployment& next,
                                                     const FleetNodes& fleet);

}  // namespace p2p
