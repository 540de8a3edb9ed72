// Runbooks: what an administrator should know about a change, since it may first take effect at night.
#include <algorithm>
#include <set>

#include <re2/re2.h>

#include "base/json/json.hpp"
#include "feature/placements.hpp"
#include "fleet/availability.hpp"
#include "fleet/broadcast_options.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "jobs/planning/job_plan.hpp"
#include "jobs/planning/job_request.hpp"
#include "jobs/runbooks/param_pattern.hpp"
#include "jobs/runbooks/runbooks.hpp"
#include "model/rights.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// A text is shown from its first line that differs.
void add_differences(const std::string& path, const Value& before, const Value& after,
                     std::vector<std::string>& lines) {
  constexpr std::size_t max_shown = 200;
  if (before == after) return;
  if (before.is_object() && after.is_object()) {
    const std::string prefix = path.empty() ? "" : path + '.';
    for (const auto& [name, value] : before.as_object())
      add_differences(prefix + name, value, after[name], lines);
    for (const auto& [name, value] : after.as_object())
      if (before.find(name) == nullptr) add_differences(prefix + name, {}, value, lines);
    return;
  }
  if (path == "params") {
    for (std::size_t i = 0; i < std::max(before.size(), after.size()); ++i)
      add_differences(fmt::format("params[{}]", i), before[i], after[i], lines);
    return;
  }
  const std::string old = text_in(before), text = text_in(after);
  const std::size_t same =
      std::string_view(old.begin(), std::ranges::mismatch(old, text).in1).rfind('\n') + 1;
  const auto shown = [&](const Value& value) {
    return value.is_null()
               ? "none"
               : shortened(json::dump(same == 0 ? value : Value("..." + text_in(value).substr(same))),
                           max_shown);
  };
  lines.emplace_back(path + ": " + shown(before) + " -> " + shown(after));
}

void add_param_doubts(const Runbook& runbook, const CommandJob& command, std::vector<std::string>& doubts) {
  const RE2 variable(R"((P2P_PARAM_\w+))");
  std::set<std::string> used;
  re2::StringPiece rest(command.text);
  for (std::string name; RE2::FindAndConsume(&rest, variable, &name);) used.insert(name);
  for (const Runbook::Param& param : runbook.params)
    if (used.erase(param_variable(param.name)) == 0)
      doubts.push_back("it does not mention $" + param_variable(param.name) +
                       "; if your own shell has replaced that, put the whole command in single quotes");
  for (const std::string& name : used) doubts.push_back("no parameter sets $" + shortened(name, 80));
}

void add_grant_doubts(const JobsContext& node, const Runbook& old, const Runbook& runbook,
                      std::vector<std::string>& doubts) {
  for (const std::string& folder : old.grantees())
    if (!runbook.is_granted_to(folder))
      doubts.push_back("the service " + folder + " loses its grant, which cancels its running jobs");
  for (const std::string& folder : runbook.grantees()) {
    doubts.push_back("anyone who can deploy " + folder +
                     " can start it, and so can the machines that run that service and the other services "
                     "there that are not isolated");
    if (node.leadership.is_networked() && node.placements->choice(folder) != Placements::Choice::assigned)
      doubts.push_back("the service " + folder +
                       " cannot start it until it is deployed by exact names, by --label or to all machines");
  }
}

/// A crontab needs \% for %, and cron removes the backslash before the shell sees it.
bool has_crontab_percent(const JobSpec& spec) {
  std::vector<std::string> texts;
  if (const auto* const command = std::get_if<CommandJob>(&spec.work)) {
    texts = command->arguments;
    texts.push_back(command->text);
  }
  if (const auto* const reboot = std::get_if<RebootJob>(&spec.work))
    texts.push_back(reboot->check.value_or(""));
  if (const auto* const patch = std::get_if<PatchJob>(&spec.work)) texts.push_back(patch->check.value_or(""));
  return std::ranges::any_of(texts, [](const std::string& text) { return text.contains("\\%"); });
}

/// What probably means something else than its author thinks. This depends on the definition alone.
std::vector<std::string> wording_doubts(const Runbook& runbook) {
  std::vector<std::string> doubts;
  if (runbook.schedule) doubts = runbook.schedule->doubts();
  if (runbook.schedule && has_crontab_percent(read_job_spec(runbook.job).value_or(JobSpec())))
    doubts.emplace_back(
        "the command has \\%, which only a crontab needs; here the backslash stays within quotes, so write % "
        "alone");
  for (const Runbook::Param& param : runbook.params)
    if (const std::string doubt = ParamPattern::doubt(param.pattern); !doubt.empty())
      doubts.push_back("parameter " + param.name + ": " + doubt);
  return doubts;
}

/// `rows`: those of all machines.
std::vector<std::string> runbook_doubts(const JobsContext& node, const Runbook& runbook,
                                        const NodeRows& rows) {
  std::vector<std::string> doubts;
  JobSpec spec = read_job_spec(runbook.job).value_or(JobSpec());
  const bool has_conditions =
      runbook.job["select"]["where"].size() > 0 || runbook.job["select"]["where"].is_string();
  if (spec.select.is_object()) spec.select.set("where", nullptr);
  const NodeSelector select = read_selector(spec.select).value_or(NodeSelector());
  auto machines = select_job_nodes(spec, rows).value_or(std::vector<std::string>());
  const std::string service = text_in(runbook.job["in"]);
  if (select.empty() && !has_conditions && service.empty())
    doubts.emplace_back("it has no selectors, so it applies to all machines");
  for (const NodeSelector::Unmatched& each : select.unmatched(rows))
    if (each.members.empty())
      doubts.push_back(fmt::format("--{} {} names no known machine", each.kind, each.term));
  if (machines.empty()) doubts.emplace_back("it selects no machine now, so a run would fail");
  const auto* const command = std::get_if<CommandJob>(&spec.work);
  if (command == nullptr) return doubts;
  add_param_doubts(runbook, *command, doubts);
  if (!service.empty()) {
    std::vector<std::string> others;
    for (const std::string& id : std::exchange(machines, {}))
      (node.placements->selects(service, id) ? machines : others).push_back(id);
    if (machines.empty())
      doubts.push_back("the service " + service + " is not deployed to any of its machines now");
    else if (!others.empty() && !select.empty() && !has_conditions)
      doubts.push_back("it would fail on " + names_text(others) + ", to which " + service +
                       " is not deployed");
  }
  for (const std::string& name : command->vars) {
    std::vector<std::string> lacking = machines;
    std::erase_if(lacking, [&](const std::string& id) { return node.vars->resolve(id, name).has_value(); });
    if (!lacking.empty())
      doubts.push_back("the variable " + name + " has no value for " + names_text(lacking));
  }
  return doubts;
}

/// Without its name and its empty members. Null if there is no such runbook.
Value compared_runbook(const StoredRunbook* row) {
  if (row == nullptr) return {};
  Value members = to_response(row->definition);
  std::erase_if(members.make_object(), [](const Member& each) {
    return each.first == "name" || each.second == Value("") || each.second == Value::array();
  });
  return with_visible_job(std::move(members));
}

/// Removes the job's environment, which may hold secrets, from such members, and returns it.
Value take_runbook_env(Value& members) {
  Value job = std::as_const(members)["job"];
  Value env = std::as_const(job)["env"];
  if (env.is_null()) return env;
  std::erase_if(job.make_object(), [](const Member& each) { return each.first == "env"; });
  members.set("job", std::move(job));
  return env;
}

}  // namespace

void Runbooks::compare(const RunbookTable& next, const RunbookOutcome& outcome, bool masks_env,
                       Differences& differences) const {
  for (const auto* names : {&outcome.added, &outcome.changed, &outcome.removed})
    for (const std::string& name : *names) {
      Value before = compared_runbook(table_.snapshot().find(name)),
            after = compared_runbook(next.find(name));
      const Value old_env = masks_env ? take_runbook_env(before) : Value(),
                  env = masks_env ? take_runbook_env(after) : Value();
      differences.compare("runbook " + name, before, after);
      Differences::Action action = Differences::Action::change;
      if (before.is_null()) action = Differences::Action::add;
      if (after.is_null()) action = Differences::Action::remove;
      if (old_env != env)
        differences.add_secret("runbook " + name, "job.env", !old_env.is_null(), !env.is_null(), action);
    }
}

void Runbooks::review(const RunbookTable& next, RunbookOutcome& outcome) const {
  const NodeRows rows = node_.view.known_nodes();
  outcome.warnings = rule_warnings(outcome);
  for (const auto* names : {&outcome.added, &outcome.changed, &outcome.unchanged})
    for (const std::string& name : *names)
      for (const std::string& doubt : wording_doubts(next.find(name)->definition))
        outcome.warnings.push_back(fmt::format("runbook {}: {}", name, doubt));
  for (const auto* names : {&outcome.added, &outcome.changed, &outcome.removed})
    for (const std::string& name : *names) {
      const StoredRunbook *const old = table_.snapshot().find(name), *const row = next.find(name);
      const Runbook runbook = row == nullptr ? Runbook() : row->definition;
      std::vector<std::string> doubts;
      if (row != nullptr) doubts = runbook_doubts(node_, runbook, rows);
      if (row != nullptr && old != nullptr) {
        add_differences({}, to_response(old->definition), to_response(runbook), outcome.differences[name]);
        if (old->is_inherited() && !row->is_inherited())
          outcome.differences[name].emplace_back(
              "inherited: true -> false (from now on, a pipeline fails if one of its commands does, and an "
              "outage "
              "needs accept)");
        if (old->definition.schedule && !runbook.schedule) doubts.emplace_back("it loses its schedule");
        if (to_stored(*old) != to_response(*old))
          doubts.emplace_back("it loses the members that a later release has added");
      }
      add_grant_doubts(node_, old == nullptr ? Runbook() : old->definition, runbook, doubts);
      for (const std::string& receiver : node_.notifications->receivers_of(name))
        if (!runbook.expand({.env = Value::object()}))
          doubts.push_back("the receiver " + receiver + " uses it, and would get no messages");
      for (const std::string& doubt : doubts)
        outcome.warnings.push_back(fmt::format("runbook {}: {}", name, doubt));
    }
}

/// A rule outlasts its runbook, and applies to the next one of that name.
std::vector<std::string> Runbooks::rule_warnings(const RunbookOutcome& outcome) const {
  std::vector<std::string> warnings;
  for (const auto& [user, holder] : node_.peers.rights().holders())
    for (const Rule& rule : holder.rules) {
      if (rule.kind() != Action::runbook || (!rule.group.empty() && rule.group != user)) continue;
      const std::string name = rule.action.substr(rule.action.find(':') + 1);
      if (std::ranges::count(outcome.added, name) > 0)
        warnings.emplace_back(fmt::format("rule {} already lets {} run {}", rule.id, user, name));
      if (std::ranges::count(outcome.removed, name) > 0)
        warnings.emplace_back(fmt::format(
            "rule {0} would let {1} run a new runbook named {2}; remove it with `p2p_admin allow rm {0}`",
            rule.id, user, name));
    }
  return warnings;
}

}  // namespace p2p
