// Reports a stalled disk (base/files/disk_wait.hpp) in the log, in `status` and in the metrics.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_stall_report(NodeContext& node);

}  // namespace p2p
