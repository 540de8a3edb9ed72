// The conditions under which a user may deploy by the rule `own:` (docs/adr/0090-an-owner-stays-in-the-account.md).
//
// Threads: the main loop; the first function on any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "deploy/deploy_context.hpp"
#include "deploy/table/deployment.hpp"
#include "deploy/table/fleet.hpp"

namespace p2p {

/// What is known about the version that a change would bring to the nodes.
struct OfferedVersion {
  std::string package{};   ///< empty: the change brings none
  std::string obstacle{};  ///< also if its settings could not be read
  std::vector<std::string> variables{};
  std::vector<std::string> settings{};  ///< as from new_settings_of
};

/// As obstacle_to_owner, for the text of a service.toml.
[[nodiscard]] std::string obstacle_to_owner_in(std::string_view service_toml);

/// The version that `next` brings; empty for a removal, and for undoing an unfinished rollout or canaries, since those only
/// return to what was running.
[[nodiscard]] std::string package_offered_by(const Deployment* current, const Deployment& next);

/// forbidden unless the version stays within its own account on these machines, and reads no secret that belongs to others.
[[nodiscard]] Result<void> check_owners_version(const DeployContext& node, const Caller& owner,
                                                const Deployment& next, const OfferedVersion& version,
                                                const FleetNodes& nodes);

/// Carries `owner_packages` over to `next`, and adds `package` unless it is empty.
void note_owners_package(const Deployment* current, const std::string& package, Deployment& next);

/// Call it before an owner's version is installed, or its release command runs. Neither may happen after an error.
[[nodiscard]] Result<void> confine_owners_version(DeployContext& node, const Deployment& deployment,
                                                  const std::string& package);

}  // namespace p2p
