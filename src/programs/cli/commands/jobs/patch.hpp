// The packages of a patch job, for `patch` and `jobs show --packages`.
#pragma once

#include "cli/cli_context.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// Prints the rows by machine. A `plan` becomes a member of the document. Returns 0, or 7 if rows may be missing.
[[nodiscard]] Result<int> print_job_packages(CliContext& cli, P2PClient& client, const std::string& id,
                                             const Value& plan = {});

}  // namespace p2p
