// Shows what the cluster loses with machines, before a command removes or replaces them.
#pragma once

#include "cli/connection/service_warnings.hpp"

namespace p2p {

/// Prints the warnings of POST /admin/removal-plan, and returns its response. If the node cannot provide it, because of its
/// release or the token's scopes, that is printed instead, and the result is null. With `has_risks`, it leaves out what
/// the removal itself will refuse or report.
[[nodiscard]] Result<Value> show_removal_plan(CliContext& cli, NodeSession& session, const Array& nodes,
                                              ServiceWarnings& warnings, bool has_risks = false);

/// POST /admin/nodes/{id}/remove, repeated while waiting jobs move to the remaining coordinators.
[[nodiscard]] Result<Value> remove_machine(CliContext& cli, NodeSession& session, const std::string& name,
                                           ServiceWarnings& warnings);

/// Whether machines depend on the hubs in the member `hub_loss` of a response.
[[nodiscard]] bool strands_machines(const Value& response);
/// Names those machines, if there are any.
void report_hub_loss(CliContext& cli, const Value& response);
/// Prints the members `secrets_granted` and `secrets_to_replace` of a response about `machines`.
void warn_of_secrets(CliContext& cli, const Value& response, const std::string& machines);

}  // namespace p2p
