// The checks of `doctor` on a running node: whether it responds, its version, its clock, its failed readiness
// checks, and services that do not run in their latest version.
#pragma once

#include <optional>
#include <string>

#include "base/time/clock.hpp"
#include "cli/commands/doctor/report.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// Returns true when a node responds, so that the cluster can be checked through it.
bool check_node(P2PClient& node, DoctorReport& report);

/// What to do when the node does not respond. `cause`: "connection refused".
[[nodiscard]] std::string repair_unreachable(const ServerAddress& node, std::string_view cause);

/// `health` is the response of GET /health; the request was sent at `sent_at` and took `took`.
void report_health(const Value& health, const std::string& coord, DoctorReport& report);
void report_clock(const Value& health, WallTime sent_at, std::chrono::nanoseconds took, DoctorReport& report);
/// `lines` is the response of GET /readyz?verbose=1.
void report_ready(const std::string& lines, DoctorReport& report);

/// `services` is the response of GET /local/services.
void report_services(const Value& services, DoctorReport& report);
void report_accounts(const Value& services, DoctorReport& report);

}  // namespace p2p
