// Whether a deployment runs `program.release`, and on which machine.
//
// Pure. Threads: any.
#pragma once

#include "deploy/table/fleet.hpp"

namespace p2p {

/// If `next` brings a new version that has a release command, puts that command before the first step of its rollout.
/// conflict if an earlier one may still be running, or if a copy would have to stop before it.
[[nodiscard]] Result<void> plan_release(const Deployment* current, Deployment& next, const FleetNodes& fleet);

/// About a release command that has to wait for a machine, or that reaches only one of several data folders.
[[nodiscard]] std::vector<std::string> release_warnings(const Deployment& next, const FleetNodes& fleet);

/// Whether the version may have a release command that has never succeeded. No node installs such a version.
[[nodiscard]] bool may_lack_release(const Deployment& deployment, const std::string& package);

struct ReleaseSite {
  bool is_off = false, is_silent = false, is_draining = false, is_roaming = false;
  std::optional<bool> has_data{};  ///< as it has last reported
};
/// The best of the rollout's machines, which may be off. If a stateful service has data anywhere, only the machines with
/// data count. Null if there is none.
[[nodiscard]] const RolloutNode* release_machine(
    const Deployment& deployment, const std::function<ReleaseSite(const std::string&)>& site_of);
/// The machines among which that has chosen, for a message.
[[nodiscard]] std::string_view release_machines_text(const Deployment& deployment);

}  // namespace p2p
