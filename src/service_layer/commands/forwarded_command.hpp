// Commands of an operator that another node forwards: who runs them, and how they are recorded here.
#pragma once

#include "service_layer/api_context.hpp"

namespace p2p {

/// Parses the `actor` of a forwarded command: forbidden when the role is not sufficient, invalid_request when
/// it is malformed.
[[nodiscard]] Result<CallerPtr> read_actor(const Value& actor);
/// In network mode other nodes refuse the commands of a worker: an error that names the coordinator.
[[nodiscard]] Result<void> check_may_forward(const ApiContext& api);
/// An audit event that names the operator and the node that forwarded the command.
[[nodiscard]] AuditEvent forwarded_audit_event(const Request& request, const char* action, std::string object,
                                               CallerPtr by);

}  // namespace p2p
