// Jobs on nodes below protocol level 9, which run a job but do not plan it. These functions call the node's planner here,
// send the result in the form of release 1.2.0, and return what a current node would.
#pragma once

#include <string>

#include "client/p2p_client.hpp"

namespace p2p {

/// Whether POST /jobs has failed because the node does not know a member of the request.
[[nodiscard]] bool is_unknown_member(const Error& error);

/// In place of POST /jobs. A unit job can only be planned.
[[nodiscard]] Result<Value> submit_to_older_node(P2PClient& client, const Value& body);
/// In place of POST /jobs/{id}/retry.
[[nodiscard]] Result<Value> retry_on_older_node(P2PClient& client, const std::string& id,
                                                const Value& options);

/// Whether the connected node and all live coordinators can run this unit job. Otherwise it is sent as a broadcast.
[[nodiscard]] Result<bool> can_run_unit_job(P2PClient& client, const Value& body);

/// The members `batches` of a plan and `changed_count` of a rollback, also if the node has not sent them.
[[nodiscard]] Value batches_of_plan(const Value& plan);
[[nodiscard]] std::size_t changed_by_rollback(const Value& job);

/// Whether a node of release 1.5.0 or earlier has refused the member `accept`.
[[nodiscard]] bool lacks_acceptance(const Error& error);
/// The request for such a node, which accepts every outage. conflict if the request accepts only some.
[[nodiscard]] Result<Value> without_acceptance(Value body);

}  // namespace p2p
