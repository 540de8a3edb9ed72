// Chooses the machine for a command or shell in a service's environment (`--in`), when its user has selected none:
//
//   node.maintenance->survey([](const Availability& now) {
//     const Result<std::string> node = machine_with_service(now, "shop");
//   });
//
// Pure. Threads: any.
#pragma once

#include "fleet/availability.hpp"

namespace p2p {

/// Null unless a service with this folder, or else with this name, is deployed.
[[nodiscard]] const ServiceCopies* deployed_copies(const Availability& now, std::string_view service);

/// Prefers a node that responds, then a ready copy, then one with data. For a stateful service the data comes first, so the
/// result may be a machine that is off. `among`, unless it is empty, limits the choice. not_found if no machine has a copy,
/// and conflict if the best one awaits its data: any file that a command wrote there would let it start.
[[nodiscard]] Result<std::string> machine_with_service(const Availability& now, const std::string& service,
                                                       const std::vector<std::string>& among = {});

}  // namespace p2p
