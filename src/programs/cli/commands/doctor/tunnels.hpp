// doctor: the tunnels of the connected node to its hubs.
#pragma once

#include <p2p/value.hpp>

#include "cli/commands/doctor/report.hpp"

namespace p2p {

/// `found`: GET /cluster/hubs. A node that dials out gets a line for each step, up to the one that has failed.
void report_tunnels(const Value& found, DoctorReport& report);

}  // namespace p2p
