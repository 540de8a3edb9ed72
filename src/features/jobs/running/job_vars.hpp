// The variables of a job (`run --var`). A job has only their names, and each machine gets its values as it starts.
//
// Threads: the main loop.
#pragma once

#include "jobs/running/machine_call.hpp"

namespace p2p {

/// The only check of who may use variables. It does not apply to a runbook, whose author has chosen them.
[[nodiscard]] Result<void> admit_job_vars(const CommandJob& command, const Caller& by);
[[nodiscard]] Result<void> check_job_var_names(const CommandJob& command, const Value& env);

/// The parameters of system.start_command, with `vars` replaced by values in `env` and names in `secrets`. After an error,
/// which names the variable, nothing may be sent to the machine.
[[nodiscard]] Result<Value> with_var_values(const CommandCalls& calls, const std::string& node, Value params);

/// For a dry run: marks the machines that could not start now. Returns the names of the secrets; nothing without variables.
[[nodiscard]] std::optional<std::vector<std::string>> forecast_job_vars(const CommandCalls& calls,
                                                                        JobRecord& plan);

}  // namespace p2p
