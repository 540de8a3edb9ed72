// The feature `leases`: a service with `exclusive = true` runs only while its node holds a file lock and, in network mode, a
// lease from the writer.
#pragma once

#include "leases/leases_context.hpp"

namespace p2p {

[[nodiscard]] Installed install_leases(LeasesContext& node);

}  // namespace p2p
