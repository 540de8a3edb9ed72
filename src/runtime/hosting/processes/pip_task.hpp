// How pip is run for a service, and for a task in its environment.
//
// Threads: any.
#pragma once

#include "hosting/accounts/account_choice.hpp"
#include "hosting/compiling/compiler.hpp"
#include "hosting/processes/host_launch.hpp"
#include "hosting/processes/python_environment.hpp"

namespace p2p {

/// Under an own account: fails if requirements.txt names a variable that may hold a credential of the node.
[[nodiscard]] HostingResult<void> check_pip_variables(const PipInputs& inputs, const std::string& service,
                                                      const AccountPolicy& accounts);

/// Creates `environment`. `work`: as in CompileTask.
[[nodiscard]] CompileTask pip_task(const std::string& service, const PythonEnvironment& environment,
                                   const std::string& work, const HostPaths& paths);

}  // namespace p2p
