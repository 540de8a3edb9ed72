// What a change of machines does to the data of services: it takes a copy from its files, or starts one without them.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "fleet/availability.hpp"

namespace p2p {

/// `leaving` has the copies that are removed. There is no warning unless one of them has data.
[[nodiscard]] std::optional<std::string> left_data_warning(const ServiceCopies& leaving);

/// For each service with data on the stopped nodes. They count as gone for good, unless the change stops only one service.
[[nodiscard]] std::vector<std::string> left_data_warnings(const Availability& now, const Disruption& change);

/// Whether the new labels or tags give a machine a copy of a service that may have data.
[[nodiscard]] bool may_spread(const Availability& now, const Disruption& change);
/// data:SERVICE if they start a copy without the service's data, or remove one that has data.
[[nodiscard]] Risks relabelling_data_risks(const Availability& now, const Disruption& change);

}  // namespace p2p
