// The option --in of the commands that act in a service's environment.
#pragma once

#include <string>

#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

inline constexpr Option in_option{
    "--in", "SERVICE",
    "use this service's account, folder, variables and limits, on one of its "
    "machines unless you select some; requires the admin role, or a rule for own:SERVICE"};

/// The machine on which `run --in` would run now. The node chooses it, as the plan of a job that is never started.
[[nodiscard]] inline Result<std::string> ask_machine_with_service(P2PClient& client,
                                                                  const std::string& service) {
  const Result<Value> plan =
      client.post("/jobs", Value{{"command", "true"}, {"in", service}, {"dry_run", true}});
  if (!plan) return fail(plan.error());
  return (*plan)["nodes"][0]["node_id"].get<std::string>();
}

}  // namespace p2p
