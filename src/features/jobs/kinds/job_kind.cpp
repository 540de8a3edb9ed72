#include "jobs/kinds/job_kind.hpp"

#include <algorithm>
#include <array>
#include <map>

#include "auth/policy.hpp"
#include "fleet/availability.hpp"
#include "jobs/kinds/pipefail.hpp"
#include "jobs/planning/service_nodes.hpp"
#include "jobs/restarts/restart_findings.hpp"
#include "jobs/running/remote_command.hpp"

namespace p2p {

std::span<const JobKind* const> job_kinds() {
  static const std::array kinds{&command_kind(), &reboot_kind(), &unit_kind(),
                                &upgrade_kind(), &patch_kind(),  &config_kind()};
  static_assert(kinds.size() == std::variant_size_v<decltype(JobSpec::work)>);
  return kinds;
}

JobTraits traits_of(const JobSpec& spec) {
  JobTraits traits = kind_of(spec).traits(spec);
  if (spec.runbook.name.empty()) return traits;
  traits.right = {.action = Action::runbook, .object = spec.runbook.name};
  traits.has_rivals = spec.batch.has_value();
  return traits;
}

Acceptance accepted_by(const JobSpec& spec) {
  Acceptance accepted = spec.accept;
  if (!kind_of(spec).traits(spec).reboots && !spec.keeps_available) accepted.add(Risk::Kind::outage);
  return accepted;
}

Result<void> check_command_scopes(const Caller& caller) {
  return check_access(policies::run_jobs, caller, policies::run_jobs.rules);
}

bool has_unit_scope(const Caller& caller) {
  const auto permits = [&](const Scope& scope) {
    return caller.may_call({"system", "service_action"}, scope.text.substr(scope.text.find('@') + 1));
  };
  return caller.has_scope(policies::run_jobs.scope) &&
         (caller.scopes.empty() || std::ranges::any_of(caller.scopes, permits));
}

bool is_visible_to_token(const Caller& caller, const JobSummary& job) {
  return check_command_scopes(caller) ||
         (has_unit_scope(caller) && job.work.kind == unit_kind().name() && job.by == caller.subject &&
          !(job.is_automatic && job.by.starts_with(grant_prefix)));
}

Result<CallerPtr> JobKind::admit(const JobSpec& spec, const Rights& rights, const CallerPtr& by,
                                 const Rights::Nodes& nodes) const {
  if (auto permitted = check_command_scopes(*by); !permitted) return fail(permitted.error());
  auto narrowed = std::make_shared<Caller>(*by);
  if (!by->scopes.empty())
    narrowed->scopes = {{"rpc:system/start_command"},
                        {"rpc:system/read_command"},
                        {"rpc:system/follow_command"},
                        {"rpc:system/stop_command"}};
  return rights.admit(narrowed, traits_of(spec).right, nodes);
}

std::unique_ptr<MachineCall> JobKind::make_call(CommandCalls& calls, MachineCall::Where where,
                                                const JobNode& node, RemoteCommandListener& listener) const {
  return std::make_unique<RemoteCommand>(calls, std::move(where), node, listener);
}

Value JobKind::call_params(const JobRecord& job, const JobNode& node) const {
  constexpr std::array<std::string_view, 4> texts{"command", "script", "script_base64", "arguments"};
  static const std::map<std::string, std::string> renamed{
      {"as", "user"}, {"stdin", "input"}, {"in", "service"}};
  Value params{{"job", job.id}}, request = Value::object();
  if (job.spec.timeout) params.set("timeout_ms", job.spec.timeout->count());
  write(spec_for_machines(job.spec), request);
  for (auto& [member, value] : request.make_object()) {
    // The audit log of the job's own node has the text already, with the start of the job.
    if (node.id == job.node_id && std::ranges::count(texts, member) > 0) continue;
    const auto other = renamed.find(member);
    params.set(other == renamed.end() ? member : other->second, std::move(value));
  }
  if (may_fill_lost_data(job.spec, node.id)) params.set("may_fill_lost_data", true);
  if (Value env = env_with_params(job.spec); env.size() > 0) params.set("env", std::move(env));
  if (job.by.credential) params.set("credential", job.by.credential->to_value());
  if (traits(job.spec).restarts_nodes) params.set("restart", RestartOptions::of(job.spec).to_value());
  return params;
}

}  // namespace p2p
