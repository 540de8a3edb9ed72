// setup worker --ssh --dry-run: what would change for one host. A machine that has the program reports that itself.
#pragma once

#include "cli/commands/setup/ssh_plan.hpp"

namespace p2p {

/// A join token that names the cluster of `connection`, but that no coordinator has issued.
[[nodiscard]] Result<std::string> stand_in_token(const Invocation& connection, const CliContext& cli);

/// {"node_id", "joins", "changes"}, or the reason why the enrolment would fail. `reported`: from read_remote_setup.
[[nodiscard]] Result<Value> preview_of_host(const Invocation& args, const EnrolmentPlan& plan,
                                            const SshHost& host, const Value& reported);

}  // namespace p2p
