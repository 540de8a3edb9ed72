// The feature `records` lets users read what nodes have recorded: logs, systemd journals, audit logs, traces and live events,
// of one node or merged from all. It also has other nodes witness this node's audit log, and exports traces to OpenTelemetry.
#pragma once

#include "feature/feature.hpp"
#include "records/audit/audit_checks.hpp"

namespace p2p {

/// The machines whose audit logs have left the cluster, as from Inventory::retired.
using RetiredMachines = std::function<Array()>;

[[nodiscard]] Installed install_records(NodeContext& node, Loop& loop, RetiredMachines retired);

[[nodiscard]] std::vector<Route> log_routes();
[[nodiscard]] std::vector<Route> journal_routes();
[[nodiscard]] std::vector<Route> audit_routes(RetiredMachines retired);
[[nodiscard]] std::vector<Route> event_routes(NodeContext& context);
void add_audit_check_routes(NodeContext& node, AuditChecks& checks);
void add_trace_routes(NodeContext& node);

}  // namespace p2p
