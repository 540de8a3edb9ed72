// Where the copies of a deployment are, and what state they are in, by its page in GET /deployments?brief=1.
//
// Pure. Threads: any.
#pragma once

#include "bridge/node_selector.hpp"
#include "cli/commands/apply/plan.hpp"

namespace p2p {

/// Sorted.
using DeployedIds = std::vector<std::string>;

/// As the node does, this leaves out machines that are off and not in the inventory.
[[nodiscard]] DeployedIds machines_matching(const NodeSelector& select, const ClusterModel& model);
[[nodiscard]] DeployedIds ids_without(const DeployedIds& ids, const DeployedIds& others);

/// The selector by which the cluster places copies. For a deployment without `copies`, that of its machines.
[[nodiscard]] NodeSelector candidates_selector(const Value& page);
/// The machines that have the service. With `or_may_get_it`, also those on which a copy may be placed.
[[nodiscard]] DeployedIds deployed_machines(const Value& page, const ClusterModel& model, bool or_may_get_it);
[[nodiscard]] DeployedIds machines_with_ready_copy(const Value& page, const ClusterModel& now);
[[nodiscard]] DeployedIds machines_with_disabled_copy(const Value& page);
/// Those that still hold a copy, although their labels no longer match.
[[nodiscard]] DeployedIds deselected_holders(const Value& page, const ClusterModel& now);

/// Whether the writer has yet to take a copy from a machine, or to give one to a free machine.
[[nodiscard]] bool awaits_placement(const Value& page, const ClusterModel& now);
[[nodiscard]] bool has_starting_copy(const Value& page);

}  // namespace p2p
