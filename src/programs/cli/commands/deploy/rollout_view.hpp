// Shows the steps of a rollout until it ends, for `deploy` and its subcommands, and gives their exit status.
#pragma once

#include <string>

#include "cli/commands/deploy/deployment_lines.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

[[nodiscard]] std::string deployment_path(const std::string& service);

/// Prints what has not happened of the last request, and returns the exit status for that.
[[nodiscard]] int report_unmet(CliContext& cli, const Value& deployment);

/// The newest rollout of the service.
[[nodiscard]] Result<int> watch_rollout(CliContext& cli, NodeSession& session, const std::string& service);

/// For a command that does more than this: shows the steps as notes, and returns the deployment when the rollout has ended.
/// `at`: when it began; empty: the newest one.
[[nodiscard]] Result<Value> await_rollout(CliContext& cli, NodeSession& session, const std::string& service,
                                          const std::string& at = {});

/// The rollout whose document is `begun`, unless --detach was given. `lines` has printed its plan.
[[nodiscard]] Result<int> watch_or_leave(const Invocation& args, CliContext& cli, NodeSession& session,
                                         const Value& begun, DeploymentLines lines);

}  // namespace p2p
