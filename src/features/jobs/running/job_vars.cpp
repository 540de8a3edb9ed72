#include "jobs/running/job_vars.hpp"

#include <system/command_environment.hpp>

#include "feature/feature.hpp"
#include "feature/variables.hpp"
#include "model/previous_release.hpp"
#include "model/var_name.hpp"

namespace p2p {

Result<void> admit_job_vars(const CommandJob& command, const Caller& by) {
  if (command.vars.empty() || by.role == Role::admin) return {};
  return fail(Errc::forbidden, "vars (--var): requires the admin role", Value{{"reason", "role"}});
}

Result<void> check_job_var_names(const CommandJob& command, const Value& env) {
  if (!command.vars.empty() && command.vars.size() + env.size() > system_service::max_variables)
    return invalid_job("vars (--var): more than 64 variables, including those of env");
  for (const std::string& name : command.vars) {
    if (!is_var_name(name))  // not quoted, since it may be NAME=VALUE
      return invalid_job("vars (--var): expected only the name of a variable: " + std::string(var_name_rule));
    if (env.find(name) != nullptr) return invalid_job("vars (--var): " + name + " is also in env (--env)");
  }
  return {};
}

Result<Value> with_var_values(const CommandCalls& calls, const std::string& node, Value params) {
  const auto names = params["vars"].get<std::vector<std::string>>();
  if (names.empty()) return params;
  if (is_too_old(calls.protocol_level(node)))  // nor are its labels known, which choose the values
    return fail(Errc::conflict, "the node is unknown, so " + names.front() + " was not sent");
  Value env = params["env"], secrets = Value::array();
  for (const std::string& name : names) {
    const Result<ResolvedVar> var = calls.resolve_var(node, name);
    if (!var) return fail(var.error());
    if (var->is_secret) secrets.push_back(name);
    if (const std::string error = system_service::environment_error(env.set(name, var->value));
        !error.empty())
      return invalid_job("the variable " + name + " cannot be passed: " + error);
  }
  std::erase_if(params.make_object(), [](const Member& member) { return member.first == "vars"; });
  return params.set("env", std::move(env)).set("secrets", std::move(secrets));
}

std::optional<std::vector<std::string>> forecast_job_vars(const CommandCalls& calls, JobRecord& plan) {
  const auto* const command = std::get_if<CommandJob>(&plan.spec.work);
  if (command == nullptr || command->vars.empty()) return {};
  std::set<std::string> secrets;
  for (JobNode& node : plan.nodes) {
    if (node.has_ended() || node.is_awaited()) continue;
    const Result<Value> params = with_var_values(
        calls, node.id, Value{{"vars", string_array(command->vars)}, {"env", env_with_params(plan.spec)}});
    if (params)
      for (const Value& name : (*params)["secrets"].as_array()) secrets.insert(name.as_string());
    else
      node.leave_out(JobNodeStatus::failed, "not run: " + params.error().message());
  }
  return std::vector(secrets.begin(), secrets.end());
}

}  // namespace p2p
