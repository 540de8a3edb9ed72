#include "hosting/processes/pip_task.hpp"

#include <algorithm>

#include "hosting/accounts/account_choice.hpp"
#include "hosting/accounts/owned_service.hpp"
#include "hosting/settings/account_obstacle.hpp"

namespace p2p {

HostingResult<void> check_pip_variables(const PipInputs& inputs, const std::string& service,
                                        const AccountPolicy& accounts) {
  if (!inputs.variables.empty() && is_account_required(accounts, service))
    return failed_step("dependencies",
                       "${" + *inputs.variables.begin() +
                           "} would give the node's environment to a service that an owner has "
                           "deployed; put the index and its credentials into /etc/pip.conf instead",
                       service + "/requirements.txt");
  const auto name = std::ranges::find_if(inputs.variables, is_credential_of_node);
  if (name == inputs.variables.end()) return {};
  return failed_step("dependencies", *name + " may hold a credential of the node; use another variable",
                     service + "/requirements.txt");
}

CompileTask pip_task(const std::string& service, const PythonEnvironment& environment,
                     const std::string& work, const HostPaths& paths) {
  std::vector<std::string> variables = variables_for_pip(paths.variables, environment.variables);
  variables.insert(variables.begin(), "PATH=" + paths.path());
  return {.service = service,
          .commands = environment.commands,
          .directory = {},
          .work = work,
          .program = "pip",
          .environment = std::move(variables),
          .timeout = PythonEnvironment::setup_timeout};
}

}  // namespace p2p
