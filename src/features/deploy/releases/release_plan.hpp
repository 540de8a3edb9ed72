// Whether a deployment runs `program.release`, and on which machine.
//
// Pure. Threads: any.
#pragma once

#include "deploy/table/fleet.hpp"

namespace p2p {

/// If `next` brings a new version that has a release command, puts that command before the first step of its rollout.
/// conflict if an earlier one may still be running, or if a copy would have to stop before it.
[[nodiscard]] Result<void> plan_release(const Deployment* current, Deployment& next, const FleetNodes& fleet);

/// For a plan whose release command has to wait for a machine.
[[nodiscard]] std::optional<std::string> release_warning(const Deployment& next, const FleetNodes& fleet);

}  // namespace p2p
