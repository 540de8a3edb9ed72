// The network checks of `doctor`: whether the nodes reach each other's ports in both directions, whether their
// clocks agree, and when certificates end. The node that it talks to does the tests (GET /cluster/reachability).
#pragma once

#include "cli/commands/doctor/report.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// `nodes` is the response of GET /cluster/nodes.
void check_network(P2PClient& node, const Value& nodes, DoctorReport& report);

/// `found` is the response of GET /cluster/reachability. Each closed port is reported with the commands that open it.
/// A node that says itself that it is degraded, draining or starting is a warning, not a network failure.
void report_reachability(const Value& found, const Value& nodes, DoctorReport& report);
/// The part of that about coordinators that respond at the address by which a node has joined, but not at their own.
void report_wrong_addresses(const Value& found, DoctorReport& report);
void report_clocks(const Value& found, DoctorReport& report);
void report_certificates(const Value& found, WallTime now, DoctorReport& report);

}  // namespace p2p
