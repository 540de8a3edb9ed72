#include "deploy/plans/inherited_copies.hpp"

#include <utility>

namespace p2p {

Deployment undeployed_row(std::string service) {
  return {.service = std::move(service), .package = {}, .rollout = {.status = RolloutStatus::rolled_back}};
}

std::vector<std::string> inherited_holders(const Deployment& current, const FleetNodes& fleet) {
  std::vector<std::string> ids;
  if (!current.was_first_undone()) return ids;
  for (const FleetNode& node : fleet) {
    const std::string package = node.installed(current.service);
    // A node that was off has yet to remove what the undone rollout has installed.
    if (node.is_expected() && !package.empty() &&
        node.wanted(current) != Wanted{Wanted::Kind::own_before, package})
      ids.push_back(node.id);
  }
  return ids;
}

void note_inherited_copies(const Deployment& current, Deployment& next, const FleetNodes& fleet) {
  Rollout& rollout = next.rollout;
  if (current.is_first_unfinished() && current.rollout.package == rollout.package)
    rollout.inherited_on = current.rollout.inherited_on;
  for (const std::string& id : inherited_holders(current, fleet))
    if (find_node(fleet, id)->installed(current.service) == rollout.package)
      rollout.inherited_on.push_back(id);
}

}  // namespace p2p
