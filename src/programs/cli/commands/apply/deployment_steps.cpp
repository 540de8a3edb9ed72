#include "cli/commands/apply/deployment_steps.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "bridge/selector_checks.hpp"
#include "cli/commands/apply/deployed_copies.hpp"
#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/held_steps.hpp"
#include "cli/commands/apply/named_entries.hpp"
#include "cli/commands/apply/var_readers.hpp"
#include "cli/commands/deploy/rollout_view.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/routes/deployment_responses.hpp"
#include "deploy/table/deployment_definition.hpp"
#include "model/definition_digest.hpp"
#include "model/documents/fields.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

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

/// `leaving`: the machines that will no longer have the service.
void warn_of_lost_copies(const Value& page, const DeployedIds& leaving, const ClusterModel& now,
                         std::vector<StepWarning>& warnings) {
  const DeployedIds ready = machines_with_ready_copy(page, now);
  DeployedIds lost;
  std::ranges::set_intersection(ready, leaving, std::back_inserter(lost));
  if (!lost.empty())
    warnings.push_back({fmt::format("{}: would lose {} of its {} ready {}, on {}",
                                    string_or_empty(page["service"]), lost.size(), ready.size(),
                                    ready.size() == 1 ? "copy" : "copies", names_text(lost, all_names))});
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
    } else if (is_disabled_copy(node)) {
      continue;  // no deployment starts it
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
    plan_.accept.add(entry_.accept);
    if (auto valid = check_exclusions(entry_.request.select, input_.future.machines,
                                      exclusions_of(page_["definition"]["select"]));
        !valid)
      return invalid_at(*entry_.node->find("select"), entry_.object(), valid.error());
    resolve_selector();
    wanted_ = machines_matching(select_, input_.future);
    if (is_left_alone(entry_.request.service, known_, plan_)) {
      plan_.refused.push_back({entry_.object(), dependencies()});
      return {};
    }
    add_machines_that_are_off(wanted_, input_.now, plan_);
    add_disabled_copies();
    Differences differences;
    differences.compare(entry_.object(), page_["definition"], deployment_definition(entry_.request));
    compare_machines(differences);
    if (differences.empty()) add_copy_repairs(entry_.object(), page_, differences, plan_);
    DeployedIds leaving = ids_without(deployed_machines(page_, input_.now, false), wanted_);
    std::string why = forgotten_file();
    if (why.empty()) why = forgotten_selection();
    if (why.empty()) why = lack_of_variable(leaving);
    if (why.empty() && differences.empty()) {
      add_placement_remainders();
      return {};
    }
    if (why.empty() && page_["package"] != Value(entry_.request.package)) why = entry_.name_problem;
    if (why.empty()) why = obstacle(leaving);
    if (!why.empty()) {
      plan_.remainders.push_back({Remainder::Kind::differs, entry_.object(), why});
      plan_.refused.push_back({entry_.object(), dependencies()});
      return {};
    }
    if (auto accepted = use_preview(leaving); !accepted) return accepted;
    warn_of_lost_copies(page_, leaving, input_.now, warnings_);
    for (const std::string& warning : entry_.warnings) warn(warning);
    plan_.steps.push_back(
        {.phase = ApplyPhase::deployments,
         .title = "deploy " + entry_.request.service,
         .path = "/deployments",
         .body = entry_.body,
         .object = entry_.object(),
         .digest = page_["digest"].is_string() ? page_["digest"].as_string() : std::string(absent_digest),
         .differences = std::move(differences),
         .risks = std::move(risks_),
         .dependencies = dependencies(),
         .warnings = std::move(warnings_)});
    return {};
  }

 private:
  void warn(const std::string& text) {
    warnings_.push_back({fmt::format("deploy {}: {}", entry_.request.service, text)});
  }

  void note(const std::string& text) {
    plan_.notes.push_back(fmt::format("deploy {}: {}", entry_.request.service, text));
  }

  /// As in `deploy`: a worker would become another copy of the web server that shares its folder.
  [[nodiscard]] std::string forgotten_file() const {
    const Value& file = page_["definition"]["file"];
    if (!file.is_string() || !entry_.request.file.empty() ||
        page_["package"] == Value(entry_.request.package))
      return {};
    return fmt::format(
        R"(it was deployed with --file {0}, but its entry has no `file`; add file = "{0}", or change the service with file = "service.toml")",
        file.as_string());
  }

  /// Without `select` an entry means all machines, which would give a service on one machine empty copies on the others.
  [[nodiscard]] std::string forgotten_selection() const {
    const Value& select = page_["definition"]["select"];
    if (entry_.body.find("select") != nullptr || select.size() == 0 ||
        select == Value::object().set("nodes", Array(1, Value("*"))))
      return {};
    return fmt::format(
        R"(it is deployed to selected machines only, but its entry has no `select`; add select = {}, or select = {{ nodes = ["*"] }} for all machines)",
        toml_line(select));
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
    for (const NodeSelector::Unmatched& each : select_.unmatched(future.machines))
      if (!each.term.starts_with('!') && !is_pattern(each.term))
        add_absent_machine(each.term, nullptr, plan_);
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

  void add_disabled_copies() {
    const std::string& service = entry_.request.service;
    for (const std::string& id : machines_with_disabled_copy(page_))
      if (std::ranges::binary_search(wanted_, id))
        plan_.remainders.push_back({Remainder::Kind::differs, entry_.object() + " on " + id,
                                    "it is disabled there, and apply does not start it",
                                    fmt::format("p2p_admin service enable {} --node {}", service, id)});
  }

  void add_placement_remainders() {
    if (const Value& shortfall = page_["copies"]["shortfall"]; shortfall.is_string())
      plan_.remainders.push_back({Remainder::Kind::differs, entry_.object(), shortfall.as_string()});
    if (const DeployedIds late = deselected_holders(page_, input_.now); !late.empty())
      plan_.remainders.push_back({Remainder::Kind::unknown, entry_.object(),
                                  "it has not yet moved away from " + names_text(late),
                                  "p2p_admin deploy ls"});
  }

  /// The deployed version keeps its machines and its variables until this entry replaces it.
  [[nodiscard]] StepDependencies dependencies() const {
    const RelabelledMachines relabelled = RelabelledMachines::of(select_, input_);
    StepDependencies all{.needs = relabelled.all(), .guards = relabelled.leaving};
    all.guards.merge(RelabelledMachines::of(candidates_selector(page_), input_).all());
    const std::string& service = entry_.request.service;
    std::set<std::string> names;
    for (const ClusterModel* model : {&input_.now, &input_.future})
      for (const ClusterModel::Variable& variable : model->variables)
        if (std::ranges::count(variable.services, service) > 0) names.insert(variable.name);
    const DeployedIds present = deployed_machines(page_, input_.now, true);
    for (const std::string& name : names) {
      all.needs.insert(variable_dependency(name));
      if (input_.now.services.contains(service)) all.guards.insert(variable_dependency(name));
      const ReadVariable stored(input_.now, name, service), listed(input_.future, name, service);
      for (const std::string& id : wanted_)
        if (listed.follows_labels_of(id, input_)) all.needs.insert(labels_dependency(id));
      for (const std::string& id : present)
        if (stored.follows_labels_of(id, input_) && !stored.is_missing_on(*input_.now.find_machine(id)))
          all.guards.insert(labels_dependency(id));
    }
    return all;
  }

  /// The files of a pinned package are not at hand. Its copies report what it reads, and a dry run what it would miss today.
  [[nodiscard]] std::set<std::string> read_variables() const {
    std::set<std::string> names;
    if (!entry_.folder.empty()) {
      for (std::string& name : variables_of(string_or_empty(entry_.body["service_toml"])))
        names.insert(std::move(name));
      return names;
    }
    const std::string& service = entry_.request.service;
    if (const auto read = input_.now.read_variables.find(service); read != input_.now.read_variables.end())
      names = read->second;
    // Another version is taken to read those for which the file still names the service.
    if (page_["package"] != Value(entry_.request.package))
      std::erase_if(names, [&](const std::string& name) {
        return std::ranges::none_of(input_.future.variables, [&](const ClusterModel::Variable& each) {
          return each.name == name && std::ranges::count(each.services, service) > 0;
        });
      });
    if (const auto found = known_.previews.find(service); found != known_.previews.end() && found->second) {
      const Value& missing = (*found->second)["missing_vars"];
      for (std::size_t i = 0; i < missing.size(); ++i) names.insert(string_or_empty(missing[i]["name"]));
    }
    return names;
  }

  /// The code of a service that is no program may declare another name than its deployment has, and `for` may use that.
  [[nodiscard]] std::vector<ReadVariable> under_other_names(const std::string& name) const {
    if (entry_.body.find("program") != nullptr) return {};
    std::set<std::string> services;
    for (const ClusterModel::Variable& each : input_.future.variables)
      if (each.name == name) services.insert(each.services.begin(), each.services.end());
    std::vector<ReadVariable> all;
    for (const std::string& service : services)
      if (!input_.future.services.contains(service)) all.emplace_back(input_.future, name, service);
    return all;
  }

  /// Why a copy could not start, or not start again, once the file is applied. The writer prefers machines that have the variables,
  /// so a number of copies needs them only on enough machines.
  [[nodiscard]] std::string lack_of_variable(const DeployedIds& leaving) const {
    const std::string& service = entry_.request.service;
    const std::size_t count = entry_.request.copies.value_or(WantedCopies()).count;
    const DeployedIds reached = ids_without(rollout_machines(leaving), machines_with_disabled_copy(page_));
    const DeployedIds holders = deployed_machines(page_, input_.now, false);
    for (const std::string& name : read_variables()) {
      const ReadVariable variable(input_.future, name, service);
      const std::vector<ReadVariable> others = under_other_names(name);
      DeployedIds lacking;
      bool is_due_to_labels = false;
      for (const std::string& id : reached) {
        const auto is_missing = [&](const ReadVariable& each) {
          return each.is_missing_on(*input_.future.find_machine(id));
        };
        if (!is_missing(variable) || !std::ranges::all_of(others, is_missing)) continue;
        lacking.push_back(id);
        is_due_to_labels = is_due_to_labels || variable.follows_labels_of(id, input_);
      }
      const bool can_avoid_them =
          count > 0 && reached.size() - lacking.size() >= count && ids_without(lacking, holders) == lacking;
      if (lacking.empty() || can_avoid_them) continue;
      return fmt::format(
          "{} cannot start on {} without the variable {}, {}", service, names_text(lacking), name,
          is_due_to_labels ? "which the file's labels would take away; check their spelling"
                           : "which would have no value there; add or correct its entry in the file");
    }
    return {};
  }

  /// The machines that the rollout would reach. A number of copies stays where it is, if it can.
  [[nodiscard]] DeployedIds rollout_machines(const DeployedIds& leaving) const {
    const std::size_t count = entry_.request.copies.value_or(WantedCopies()).count;
    DeployedIds staying = ids_without(deployed_machines(page_, input_.now, false), leaving);
    return count > 0 && staying.size() >= count ? staying : wanted_;
  }

  /// Why the node would refuse the request, or its rollout could only fail. That must not stop the rest of the file.
  [[nodiscard]] std::string obstacle(const DeployedIds& leaving) const {
    const auto is_live = [this](const std::string& id) { return !input_.now.find_machine(id)->is_off(); };
    if (wanted_.empty() && !machines_matching(select_, input_.now).empty())
      return "no machine matches its selector once the machines have the file's labels; check their spelling";
    if (wanted_.empty()) return "no machine matches its selector";
    if (std::ranges::none_of(wanted_, is_live) &&
        (entry_.request.copies || std::ranges::any_of(leaving, is_live)))
      return "every selected machine is off";
    const DeployedIds reached = rollout_machines(leaving);
    if (std::ranges::any_of(reached, is_live) &&
        std::ranges::none_of(ids_without(reached, machines_with_disabled_copy(page_)), is_live))
      return "every copy that could try it is disabled";
    return expected_refusal();
  }

  /// An earlier step may remove the cause of a refused dry run. That is not worth a try if the deployed version would be left
  /// with the labels or variables that are meant for the new one.
  [[nodiscard]] std::string expected_refusal() const {
    const auto found = known_.previews.find(entry_.request.service);
    if (found == known_.previews.end() || found->second) return {};
    const Error& error = found->second.error();
    if (error.code() == Errc::node_not_found || is_fault_of_file(error)) return {};
    // No step moves data, and the dry run has already used the file's labels.
    const bool is_certain = error.detail()["reason"] == Value("stateful") ||
                            (error.code() == Errc::conflict && plan_.steps.empty() && !input_.prunes);
    if (const Value& hint = error.detail()["hint"]; is_certain)
      return "the coordinator would refuse it: " + error.message() +
             (hint.is_string() ? "; " + hint.as_string() : "");
    if (!page_["definition"].is_object()) return {};
    const std::set<std::string> guards = dependencies().guards;
    for (const ApplyStep& step : plan_.steps)
      for (const std::string& changed : step.dependencies.changes)
        if (guards.contains(changed)) return "the coordinator would refuse it: " + error.message();
    return {};
  }

  /// The dry run has seen today's variables, and the file may set those that it misses.
  [[nodiscard]] std::vector<std::string> future_warnings(const Value& preview) const {
    const std::string& service = entry_.request.service;
    std::vector<std::string> warnings = listed_names(preview["warnings"]);
    for (std::size_t i = 0; i < preview["missing_vars"].size(); ++i) {
      MissingVariable missing = readable_part<MissingVariable>(preview["missing_vars"][i]);
      std::erase(warnings, missing.warning(service));
      const ReadVariable variable(input_.future, missing.name, service);
      std::erase_if(missing.nodes, [&](const std::string& id) {
        const NodeRow* const row = input_.future.find_machine(id);
        return row == nullptr || !variable.is_missing_on(*row);
      });
      if (!missing.nodes.empty()) warnings.push_back(missing.warning(service));
    }
    return warnings;
  }

  /// The dry run names machines instead of their labels, which looks like another selection. But copies follow labels by
  /// themselves, and the steps of the labels have those risks.
  [[nodiscard]] Risks previewed_risks() const {
    const auto found = known_.risks.find(entry_.request.service);
    if (found == known_.risks.end()) return {};
    Risks risks = found->second;
    const Value &stored = page_["definition"], listed = deployment_definition(entry_.request);
    if (!stored["copies"].is_null() && stored["select"] == listed["select"] &&
        stored["file"] == listed["file"])
      std::erase_if(risks, [](const Risk& risk) { return risk.kind == Risk::Kind::removal; });
    return risks;
  }

  static bool is_fault_of_file(const Error& error) {
    return error.code() == Errc::invalid_params || error.detail()["reason"] == Value("by_hand");
  }

  Result<void> use_preview(DeployedIds& leaving) {
    const auto found = known_.previews.find(entry_.request.service);
    if (found == known_.previews.end()) return {};
    const Result<Value>& preview = found->second;
    if (preview) {
      risks_ = previewed_risks();
      for (const std::string& text : listed_names((*preview)["notes"])) note(text);
      for (const std::string& warning : future_warnings(*preview)) warn(warning);
      if (const Value& shortfall = (*preview)["copies"]["shortfall"]; shortfall.is_string())
        warn(shortfall.as_string());
      if (const std::string release = release_plan_text(*preview); !release.empty())
        note("its release command " + release);
      leaving = removed_nodes(*preview);
      std::ranges::sort(leaving);
      return {};
    }
    Error error = preview.error();
    if (error.detail()["reason"] == Value("by_hand"))
      error.with("hint", "add replace = true to overwrite it; a backup is kept");
    if (is_fault_of_file(error)) return invalid_at(*entry_.node, entry_.object(), error);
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
  std::vector<StepWarning> warnings_;
  Risks risks_;
};

void plan_deployment_removal(const std::string& service, const Value& page, const PlanInput& input,
                             ApplyPlan& plan) {
  const ClusterModel& now = input.now;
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
  warn_of_lost_copies(page, holders, now, step.warnings);
  step.dependencies.guards = RelabelledMachines::of(candidates_selector(page), input).leaving;
  if (!machines_with_ready_copy(page, now).empty())
    step.risks.push_back(
        {Risk::Kind::outage, service, service + " is not in the file, so --prune removes it"});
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

bool KnownDeployments::has_other_definition(const DeploymentEntry& entry) const {
  Differences differences;
  differences.compare(entry.object(), page(entry.request.service)["definition"],
                      deployment_definition(entry.request));
  return !differences.empty();
}

/// The node knows only today's labels, so the dry run names the machines that will have the file's.
Value deployment_preview_body(const DeploymentEntry& entry, const KnownDeployments& known,
                              const PlanInput& input) {
  const NodeSelector& asked = entry.request.select;
  Value body = Value(entry.body).set("dry_run", true);
  NodeSelector labelled{.nodes = asked.nodes, .labels = asked.labels};
  if (!labelled.labels.empty()) labelled = labelled.resolved(input.future.machines);
  if (RelabelledMachines::of(labelled, input).all().empty())
    return known.has_other_definition(entry) ? body : Value();
  const DeployedIds ids = machines_matching(labelled, input.future);
  if (ids.empty() || ids.size() > NodeSelector::max_terms) return {};
  Value select = entry.body["select"];
  erase_members(select, {"labels"});
  select.set("nodes", Array(ids.begin(), ids.end()));
  return body.set("select", std::move(select));
}

Result<void> plan_deployment_steps(const std::vector<DeploymentEntry>& entries, const KnownDeployments& known,
                                   const PlanInput& input, ApplyPlan& plan) {
  std::set<std::string> listed;
  for (const DeploymentEntry& entry : entries) {
    listed.insert(entry.request.service);
    if (auto planned = DeploymentPlanner(entry, known, input, plan).run(); !planned) return planned;
  }
  if (!input.prunes) return {};
  for (const std::string& service : known.order | std::views::reverse)
    if (!listed.contains(service) && !is_left_alone(service, known, plan))
      plan_deployment_removal(service, known.page(service), input, plan);
  return {};
}

std::string deployments_toml(const KnownDeployments& known, const ClusterModel& now, ApplyPlan& gaps) {
  for (const std::string& service : known.order) (void)is_left_alone(service, known, gaps);
  std::string text;
  std::set<std::string> seen;
  std::vector<std::string> order;
  // The services have been deployed in this order, so each one has started with no more than those before it.
  for (const std::string& service : known.order) add_in_export_order(service, known, seen, order);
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
