#include "cli/commands/apply/deployment_steps.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/deploy/rollout_view.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"
#include "deploy/routes/deployment_responses.hpp"
#include "deploy/table/deployment_definition.hpp"
#include "model/definition_digest.hpp"
#include "model/documents/fields.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Sorted.
using DeployedIds = std::vector<std::string>;

/// As the node does, this leaves out machines that are off and not in the inventory.
DeployedIds machines_matching(const NodeSelector& select, const ClusterModel& model) {
  const NodeSelector indexed = indexed_selector(select);
  DeployedIds ids;
  for (const NodeRow& row : model.machines)
    if ((row.in_inventory || !row.is_off()) && indexed.matches(row)) ids.push_back(row.id);
  return ids;
}

DeployedIds ids_without(const DeployedIds& ids, const DeployedIds& others) {
  DeployedIds rest;
  std::ranges::set_difference(ids, others, std::back_inserter(rest));
  return rest;
}

/// The machines that have the service. With `or_may_get_it`, also those on which a copy may be placed.
DeployedIds deployed_machines(const Value& page, const ClusterModel& model, bool or_may_get_it) {
  if (!page["definition"].is_object()) return {};
  const Value& select =
      or_may_get_it && page["copies"].is_object() ? page["copies"]["select"] : page["select"];
  return machines_matching(readable_part<DeployedSelector>(select).select, model);
}

void add_machines_that_are_off(const DeployedIds& ids, const ClusterModel& now, ApplyPlan& plan) {
  for (const std::string& id : ids)
    if (const NodeRow* const row = now.find_machine(id); row != nullptr && row->is_off())
      add_absent_machine(id, row, plan);
}

/// Whether the file cannot describe the deployment. It is then reported.
bool is_left_alone(const std::string& service, const KnownDeployments& known, ApplyPlan& plan) {
  const std::string object = "deployment " + service;
  if (const auto row = known.skipped.find(service); row != known.skipped.end()) {
    plan.remainders.push_back(
        {Remainder::Kind::differs, object, "this release cannot read it: " + row->second});
    return true;
  }
  if (known.page(service)["canaries"].size() == 0) return false;
  plan.remainders.push_back({Remainder::Kind::differs, object,
                             "it has canaries; deploy their version everywhere, or undo them",
                             "p2p_admin deploy rollback " + service});
  return true;
}

/// `leaving`: the machines that will no longer have the service. A brief page lists all live ones that are not ready.
void warn_of_lost_copies(const Value& page, const DeployedIds& leaving, const ClusterModel& now,
                         ApplyPlan& plan) {
  if (leaving.empty() || page.is_null()) return;
  std::set<std::string> unready;
  for (const Value& node : page["nodes"].as_array())
    if (node["ready"] != Value(true)) unready.insert(string_or_empty(node["node_id"]));
  DeployedIds ready = deployed_machines(page, now, false), lost;
  std::erase_if(
      ready, [&](const std::string& id) { return unready.contains(id) || now.find_machine(id)->is_off(); });
  std::ranges::set_intersection(ready, leaving, std::back_inserter(lost));
  if (!lost.empty())
    plan.warnings.push_back(fmt::format("{}: would lose {} of its {} ready {}, on {}",
                                        string_or_empty(page["service"]), lost.size(), ready.size(),
                                        ready.size() == 1 ? "copy" : "copies", names_text(lost, all_names)));
}

/// Deploying the same package again restores edited files, and gives a copy that has failed another try.
void add_copy_repairs(const std::string& object, const Value& page, Differences& repairs, ApplyPlan& plan) {
  if (page["rollout"]["status"] == Value("failed")) repairs.add(object, "rollout", "failed", "done");
  for (const std::string& problem : listed_names(page["proxy_problems"]))
    plan.remainders.push_back({Remainder::Kind::differs, object, problem});
  for (const Value& node : page["nodes"].as_array()) {
    const std::string copy = object + " on " + string_or_empty(node["node_id"]);
    const std::string error = string_or_empty(node["error"]);
    if (is_pending(node)) {
      plan.remainders.push_back(
          {Remainder::Kind::unknown, "machine " + string_or_empty(node["node_id"]), "it is off"});
    } else if (node["wanted"].is_null()) {
      if (node["running"].is_string())
        plan.remainders.push_back({Remainder::Kind::differs, copy,
                                   "it has not been removed" + (error.empty() ? " yet" : ": " + error)});
    } else if (node["state"] == Value("waiting") && !error.empty()) {
      plan.remainders.push_back({Remainder::Kind::unknown, copy, error});
    } else if (node["running"] != node["wanted"]) {
      repairs.add(copy, "package", node["running"], node["wanted"]);
    } else if (node["edits"].is_string()) {
      repairs.add(copy, "files", node["edits"], "as deployed");
    } else if (node["state"] == Value("failed")) {
      repairs.add(copy, "state", "failed", "running");
    } else if (node["state"] != Value("running") && node["state"] != Value("rolled_back")) {
      plan.remainders.push_back(
          {Remainder::Kind::unknown, copy, "it is still " + string_or_empty(node["state"])});
    }
  }
}

/// Plans one entry of the file.
class DeploymentPlanner {
 public:
  DeploymentPlanner(const DeploymentEntry& entry, const KnownDeployments& known, const PlanInput& input,
                    ApplyPlan& plan)
      : entry_(entry), known_(known), input_(input), plan_(plan), page_(known.page(entry.request.service)) {}

  Result<void> run() {
    resolve_selector();
    wanted_ = machines_matching(select_, input_.future);
    add_machines_that_are_off(wanted_, input_.now, plan_);
    Differences differences;
    differences.compare(entry_.object(), page_["definition"], deployment_definition(entry_.request));
    compare_machines(differences);
    if (differences.empty()) add_copy_repairs(entry_.object(), page_, differences, plan_);
    if (differences.empty()) {
      if (const Value& shortfall = page_["copies"]["shortfall"]; shortfall.is_string())
        plan_.remainders.push_back({Remainder::Kind::differs, entry_.object(), shortfall.as_string()});
      return {};
    }
    DeployedIds leaving = ids_without(deployed_machines(page_, input_.now, false), wanted_);
    if (const std::string_view why = obstacle(leaving); !why.empty()) {
      plan_.remainders.push_back({Remainder::Kind::differs, entry_.object(), std::string(why)});
      plan_.holds_back_removals = entry_.object();
      return {};
    }
    if (auto accepted = use_preview(leaving); !accepted) return accepted;
    warn_of_lost_copies(page_, leaving, input_.now, plan_);
    for (const std::string& warning : entry_.warnings) warn(warning);
    plan_.steps.push_back(
        {.phase = ApplyPhase::deployments,
         .title = "deploy " + entry_.request.service,
         .path = "/deployments",
         .body = entry_.body,
         .object = entry_.object(),
         .digest = page_["digest"].is_string() ? page_["digest"].as_string() : std::string(absent_digest),
         .differences = std::move(differences)});
    return {};
  }

 private:
  void warn(const std::string& text) {
    plan_.warnings.push_back(fmt::format("deploy {}: {}", entry_.request.service, text));
  }

  /// Resolving a name searches all machines, so ids are spared that.
  void resolve_selector() {
    const ClusterModel& future = input_.future;
    select_ = entry_.request.select;
    DeployedIds ids;
    std::erase_if(select_.nodes, [&](const std::string& name) {
      if (future.find_machine(name) == nullptr) return false;
      ids.push_back(name);
      return true;
    });
    for (const NodeSelector::Unmatched& each : select_.unmatched(future.machines)) {
      if (each.term.starts_with('!'))
        warn(fmt::format("select: the {} {} excludes nothing", each.kind, each.term));
      else if (!is_pattern(each.term))
        add_absent_machine(each.term, nullptr, plan_);
    }
    select_ = select_.resolved(future.machines);
    select_.nodes.insert(select_.nodes.end(), ids.begin(), ids.end());
    if (const auto facts = known_.facts.find(entry_.request.where); facts != known_.facts.end())
      select_.among = facts->second;
    // Nobody knows yet where a service will run that an earlier step deploys.
    if (std::ranges::any_of(select_.services, [&](const std::string& service) {
          return future.services.contains(service) && !input_.now.services.contains(service);
        }))
      select_.services.clear();
  }

  /// The node has resolved some selectors to ids, so an equal selector may mean other machines by now.
  void compare_machines(Differences& differences) const {
    if (!page_["definition"].is_object()) return;
    const DeployedIds had = deployed_machines(page_, input_.now, true);
    // A machine does not lose the service merely because it, or another service on it, is down.
    NodeSelector lasting = select_;
    lasting.services.clear();
    lasting.status.clear();
    const DeployedIds gained = ids_without(wanted_, had),
                      lost = ids_without(had, machines_matching(lasting, input_.future));
    if (gained.empty() && lost.empty()) return;
    // A number of copies follows the labels by itself. A rollout is needed only to wait for copies that move.
    if (differences.empty() && page_["copies"]["wanted"].kind() == Value::Kind::integer &&
        page_["copies"]["shortfall"].is_null() && deployed_machines(page_, input_.future, true) == wanted_ &&
        ids_without(deployed_machines(page_, input_.now, false), wanted_).empty())
      return;
    const auto listed = [](const DeployedIds& ids) {
      return ids.empty() ? Value() : Value(names_text(ids, all_names));
    };
    differences.add(entry_.object(), "machines added", Value(), listed(gained));
    differences.add(entry_.object(), "machines removed", listed(ids_without(had, wanted_)), Value());
  }

  /// The node would refuse these, and absent machines must not stop the rest of the file.
  [[nodiscard]] std::string_view obstacle(const DeployedIds& leaving) const {
    const auto is_live = [this](const std::string& id) { return !input_.now.find_machine(id)->is_off(); };
    if (wanted_.empty()) return "no machine matches its selector";
    if (std::ranges::none_of(wanted_, is_live) &&
        (entry_.request.copies || std::ranges::any_of(leaving, is_live)))
      return "every selected machine is off";
    return {};
  }

  /// The dry run has seen today's variables, and the file may set those that it misses.
  [[nodiscard]] std::vector<std::string> future_warnings(const Value& preview) const {
    const std::string& service = entry_.request.service;
    std::vector<std::string> warnings = listed_names(preview["warnings"]);
    for (std::size_t i = 0; i < preview["missing_vars"].size(); ++i) {
      MissingVariable missing = readable_part<MissingVariable>(preview["missing_vars"][i]);
      std::erase(warnings, missing.warning(service));
      std::erase_if(missing.nodes, [&](const std::string& id) {
        const NodeRow* const row = input_.future.find_machine(id);
        return row == nullptr ||
               std::ranges::any_of(input_.future.variables, [&](const ClusterModel::Variable& each) {
                 return each.name == missing.name && std::ranges::count(each.services, service) > 0 &&
                        each.selection.selects({id, row->labels});
               });
      });
      if (!missing.nodes.empty()) warnings.push_back(missing.warning(service));
    }
    return warnings;
  }

  /// The dry run has seen today's labels, so it says less about a selection that the file changes.
  Result<void> use_preview(DeployedIds& leaving) {
    const auto found = known_.previews.find(entry_.request.service);
    if (found == known_.previews.end()) return {};
    const Result<Value>& preview = found->second;
    const bool is_exact = machines_matching(select_, input_.now) == wanted_;
    if (preview) {
      for (const std::string& warning : future_warnings(*preview)) warn(warning);
      if (!is_exact) return {};
      if (const Value& shortfall = (*preview)["copies"]["shortfall"]; shortfall.is_string())
        warn(shortfall.as_string());
      leaving = removed_nodes(*preview);
      std::ranges::sort(leaving);
      return {};
    }
    Error error = preview.error();
    if (is_exact && error.detail()["reason"] == Value("by_hand"))
      return invalid_at(*entry_.node, entry_.object(),
                        error.with("hint", "add replace = true to overwrite it; a backup is kept"));
    if (error.code() == Errc::invalid_params) return invalid_at(*entry_.node, entry_.object(), error);
    if (error.code() != Errc::node_not_found)
      warn("it will be refused unless an earlier step removes the cause: " + error.message());
    return {};
  }

  const DeploymentEntry& entry_;
  const KnownDeployments& known_;
  const PlanInput& input_;
  ApplyPlan& plan_;
  const Value& page_;
  NodeSelector select_;
  DeployedIds wanted_;
};

void plan_deployment_removal(const std::string& service, const Value& page, const ClusterModel& now,
                             ApplyPlan& plan) {
  ApplyStep step{.phase = ApplyPhase::remove_deployments,
                 .title = "deploy rm " + service,
                 .path = deployment_path(service),
                 .object = "deployment " + service,
                 .digest = string_or_empty(page["digest"])};
  if (!page["definition"].is_object()) {  // it was removed before, and some machine may still have it
    add_copy_repairs(step.object, page, step.differences, plan);
    return;
  }
  step.differences.compare(step.object, page["definition"], Value());
  const DeployedIds holders = deployed_machines(page, now, false);
  warn_of_lost_copies(page, holders, now, plan);
  add_machines_that_are_off(holders, now, plan);
  plan.steps.push_back(std::move(step));
}

/// Adds the service to `order`, after those by which it selects its machines.
void add_in_export_order(const std::string& service, const KnownDeployments& known,
                         std::set<std::string>& seen, std::vector<std::string>& order) {
  if (!seen.insert(service).second) return;
  for (const std::string& glob : listed_names(known.page(service)["definition"]["select"]["service"]))
    for (const std::string& other : known.pages | std::views::keys)
      if (matches_glob(glob, other)) add_in_export_order(other, known, seen, order);
  order.push_back(service);
}

}  // namespace

const Value& KnownDeployments::page(const std::string& service) const {
  static const Value none;
  const auto found = pages.find(service);
  return found == pages.end() ? none : found->second;
}

Result<void> plan_deployment_steps(const std::vector<DeploymentEntry>& entries, const KnownDeployments& known,
                                   const PlanInput& input, ApplyPlan& plan) {
  std::set<std::string> listed;
  for (const DeploymentEntry& entry : entries) {
    listed.insert(entry.request.service);
    if (is_left_alone(entry.request.service, known, plan)) {
      plan.holds_back_removals = entry.object();
      continue;
    }
    if (auto planned = DeploymentPlanner(entry, known, input, plan).run(); !planned) return planned;
  }
  if (!input.prunes) return {};
  for (const std::string& service : known.order | std::views::reverse)
    if (!listed.contains(service) && !is_left_alone(service, known, plan))
      plan_deployment_removal(service, known.page(service), input.now, plan);
  return {};
}

std::string deployments_toml(const KnownDeployments& known, const ClusterModel& now, ApplyPlan& gaps) {
  for (const std::string& service : known.order) (void)is_left_alone(service, known, gaps);
  std::string text;
  std::set<std::string> seen;
  std::vector<std::string> order;
  for (const std::string& service : known.pages | std::views::keys)
    add_in_export_order(service, known, seen, order);
  for (const std::string& service : order) {
    const Value& page = known.page(service);
    if (!page["definition"].is_object()) continue;
    text += "\n[deployments." + toml_key(service) + "]\n";
    for (const auto& [key, value] : page["definition"].as_object())
      text += key + " = " + toml_line(value) + '\n';
    add_machines_that_are_off(deployed_machines(page, now, true), now, gaps);
    if (const std::vector<std::string> uncovered = listed_names(page["uncovered"]); !uncovered.empty())
      gaps.warnings.push_back(
          fmt::format("{}: its labels also match {} by now; `apply` would deploy it there", service,
                      names_text(uncovered)));
  }
  return text.empty() ? "\n[deployments]\n" : text;
}

}  // namespace p2p
