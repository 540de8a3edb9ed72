// The warning that a copy leaves its machine while its data stays there. Every plan gets it from here.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "fleet/availability.hpp"

namespace p2p {

/// `leaving` has the copies that are moved, replaced or removed. There is no warning unless one of them has data.
[[nodiscard]] std::optional<std::string> left_data_warning(const ServiceCopies& leaving);

/// For each service whose copies the change takes from their machines. Stopped nodes count as gone for good, unless the
/// change stops only one service.
[[nodiscard]] std::vector<std::string> left_data_warnings(const Availability& now, const Disruption& change);

}  // namespace p2p
