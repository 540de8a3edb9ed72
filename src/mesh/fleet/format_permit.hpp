// Whether the cluster may begin to use state format 5, which ends the way back to earlier releases.
//
//   if (check_format_5(leadership, state) && raise_format_for_databases(state)) convert();
//
// Do both in one turn of the main loop: from the raise on, the writer admits only coordinators that permit the format.
#pragma once

#include "fleet/leadership.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {

/// For the writer, or any node in local mode. Succeeds if the state has that format, or every coordinator permits it.
/// Otherwise `conflict` names the node that does not, and what to do. Reads a small file, and changes nothing.
[[nodiscard]] Result<void> check_format_5(const Leadership& leadership, const StateDir& state);

}  // namespace p2p
