// Follows a unit job, and gives its progress the form of a broadcast's stream, which is what `unit` prints.
#pragma once

#include "cli/connection/node_session.hpp"

namespace p2p {

/// Passes the start, a row for each machine and the summary to `take`. `job`: its document when it started. Ctrl-C and
/// --timeout cancel the job. After an error, the outcome of the machines without a row is unknown.
[[nodiscard]] Result<void> follow_unit_job(const Invocation& args, CliContext& cli, NodeSession& session,
                                           const Value& job, const LineHandler& take);

}  // namespace p2p
