#include "service_layer/status/problem_fixes.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/method_path.hpp"
#include "model/problems/unconfirmed_copy.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

using ProblemFixes = std::vector<ProblemFix>;
using FixedNodes = std::set<std::string>;

constexpr std::string_view deploy_fix_command = "p2p_admin deploy FOLDER";

/// A service's member of DeploymentReader::outlines.
struct DeploymentOutline {
  bool exists = false, is_rolling = false, has_stopped = false, can_roll_back = false, has_copies = false;
  bool is_rollback = false;  // its latest rollout is that of `deploy rollback`
  std::string file{};        // that of `deploy --file`
  bool is_stateful = false, has_data = false;
  FixedNodes nodes{}, canaries{};
  FixedNodes absent{};  // the holders of pinned copies that are off or forgotten
  FixedNodes data_lost_on{}, data_left_on{};
  std::string moved_from{};  // the live machine that a stateful copy has left last

  static DeploymentOutline read(const Value& given) {
    const auto ids = [&given](const char* member) {
      FixedNodes all;
      for (std::size_t i = 0; i < given[member].size(); ++i) all.insert(plain_text(given[member][i]));
      return all;
    };
    return {.exists = given.is_object(),
            .is_rolling = given["is_rolling"] == Value(true),
            .has_stopped = given["has_stopped"] == Value(true),
            .can_roll_back = given["can_roll_back"] == Value(true),
            .has_copies = given["has_copies"] == Value(true),
            .is_rollback = given["is_rollback"] == Value(true),
            .file = given["file"].is_string() ? given["file"].as_string() : "",
            .is_stateful = given["is_stateful"] == Value(true),
            .has_data = given["has_data"] == Value(true),
            .nodes = ids("nodes"),
            .canaries = ids("canaries"),
            .absent = ids("absent"),
            .data_lost_on = ids("data_lost_on"),
            .data_left_on = ids("data_left_on"),
            .moved_from = given["moved_from"].is_string() ? given["moved_from"].as_string() : ""};
  }

  [[nodiscard]] bool is_on_one_of(const std::vector<std::string>& ids) const {
    return std::ranges::any_of(ids, [this](const std::string& id) { return nodes.contains(id); });
  }
};

bool lists_action(const Problem& problem, std::string_view action) {
  return std::ranges::count(problem.actions, action) > 0;
}

std::string node_option(const auto& ids) { return fmt::format("--node {}", fmt::join(ids, ",")); }

void append_fixes(ProblemFixes& all, const ProblemFixes& more) {
  for (const ProblemFix& fix : more)
    if (std::ranges::count(all, fix.command, &ProblemFix::command) == 0) all.push_back(fix);
}

/// A deployment is refused while a rollout is running. Without --name, the folder might replace another service.
ProblemFix deploy_fix(const std::string& service, const DeploymentOutline& deployment,
                      const std::string& options, std::string when) {
  if (deployment.is_rolling) return {"p2p_admin deploy watch " + service, "to wait for its rollout"};
  std::string command(deploy_fix_command);
  if (deployment.exists) command += " --name " + service;
  if (!deployment.file.empty()) command += " --file " + deployment.file;
  if (!options.empty()) command += ' ' + options;
  return {std::move(command), std::move(when)};
}

/// Whether it deploys the service to all the machines that it is on.
bool deploys_to_all_copies(const ProblemFix& fix) {
  if (!fix.command.starts_with(deploy_fix_command)) return false;
  return fix.command.ends_with(" --replace") ||
         (!fix.command.contains(" --node ") && !fix.command.contains(" --copies "));
}

ProblemFix rollback_fix(const std::string& service, const DeploymentOutline& deployment, std::string when) {
  if (deployment.is_rollback && deployment.is_rolling)
    return {"p2p_admin deploy watch " + service, "to wait for its rollback"};
  return {"p2p_admin deploy rollback " + service, std::move(when)};
}

/// A plain `deploy` would spread a canary.
ProblemFix redeploy_fix(const Problem& problem, const DeploymentOutline& deployment, std::string when) {
  const auto is_canary = [&](const std::string& id) { return deployment.canaries.contains(id); };
  const bool is_of_canaries = problem.id.scope.machine && std::ranges::all_of(problem.nodes, is_canary);
  return deploy_fix(problem.id.scope.service, deployment,
                    is_of_canaries ? "--canary " + node_option(problem.nodes) : "", std::move(when));
}

/// Copies that run may be the only ones that serve, so a command that interrupts them names only the first.
ProblemFix first_copy_fix(const Problem& problem, std::initializer_list<const char*> verbs,
                          std::string when) {
  std::vector<std::string> commands;
  for (const char* verb : verbs)
    commands.push_back(
        fmt::format("p2p_admin service {} {} --node {}", verb, problem.id.scope.service, problem.nodes[0]));
  if (problem.nodes.size() > 1) when += "; then the other copies, one at a time";
  return {fmt::format("{}", fmt::join(commands, " && ")), std::move(when)};
}

ProblemFix resume_fix(const std::vector<std::string>& nodes) {
  return {fmt::format("p2p_admin resume {}", fmt::join(nodes, "; p2p_admin resume ")),
          "after the maintenance"};
}

ProblemFix restore_fix(const std::string& service, const std::string& node) {
  return {fmt::format("p2p_admin service restore {} FILE --node {}", service, node), "to restore a backup"};
}

ProblemFixes fixes_of_missing_data(const std::string& service, const std::string& node,
                                   const DeploymentOutline& deployment) {
  ProblemFixes fixes;
  if (!deployment.moved_from.empty())
    fixes.push_back({fmt::format("p2p_admin service move {}{} --node {}", service,
                                 deployment.nodes.size() > 1 ? " --from " + node : "", deployment.moved_from),
                     "if it was moved without its data, which is then still on " + deployment.moved_from});
  fixes.push_back(restore_fix(service, node));
  fixes.push_back({fmt::format("p2p_admin service accept-loss {} --node {}", service, node),
                   "to start it without its data"});
  return fixes;
}

ProblemFixes fixes_of_absent_holder(const std::string& service, const DeploymentOutline& deployment) {
  if (deployment.absent.empty()) return {};
  const std::string& node = *deployment.absent.begin();
  return {
      {fmt::format("p2p_admin service restore {} FILE --node NODE", service),
       "to restore a backup on another machine, if " + node + " does not return"},
      {deployment.is_stateful
           ? fmt::format("p2p_admin service move {0} --from {1} --node NODE && p2p_admin service accept-loss "
                         "{0} --node NODE",
                         service, node)
           : fmt::format("p2p_admin service accept-loss {} --node {}", service, node),
       "to start it there without its data"}};
}

/// For the copies on the problem's own nodes.
ProblemFixes fixes_of_copies(const Problem& problem, const DeploymentOutline& deployment) {
  const std::string& service = problem.id.scope.service;
  const std::string copies = service + ' ' + node_option(problem.nodes);
  if (lists_action(problem, "enable")) return {{"p2p_admin service enable " + copies, "to start it again"}};
  if (problem.id.is(ProblemCode::service_raised))
    return {first_copy_fix(problem, {"disable", "enable"}, "if it stays after you have removed the cause")};
  if (problem.id.is(ProblemCode::deployed_files_edited))
    return {redeploy_fix(problem, deployment, "to restore the files")};
  if (problem.id.is(ProblemCode::deployed_version_missing))
    return {redeploy_fix(problem, deployment,
                         "to send the package again, after you have removed any other cause")};
  if (problem.id.is(ProblemCode::package_lost))
    return {redeploy_fix(problem, deployment,
                         "with the files of that version, if it is the one that should run")};
  ProblemFixes fixes;
  if (lists_action(problem, "reload")) {
    const std::string when = "after you have removed the cause";
    fixes.push_back(problem.id.is(ProblemCode::service_not_running)
                        ? ProblemFix{"p2p_admin service reload " + copies, when}
                        : first_copy_fix(problem, {"reload"}, when));
  }
  if (!lists_action(problem, "rollback") || !deployment.is_on_one_of(problem.nodes)) return fixes;
  fixes.push_back(deployment.can_roll_back || (deployment.is_rollback && deployment.is_rolling)
                      ? rollback_fix(service, deployment, "if its last deployment is the cause")
                      : redeploy_fix(problem, deployment, "with corrected files, if they are the cause"));
  return fixes;
}

ProblemFixes fixes_of_versions(const ProblemRow& row, const DeploymentOutline& deployment) {
  FixedNodes nodes = deployment.nodes;
  for (const ReportedVersion& version : row.versions)
    nodes.insert(version.nodes.begin(), version.nodes.end());
  const bool has_manual_copies = nodes.size() > deployment.nodes.size();
  ProblemFixes fixes{
      has_manual_copies
          ? deploy_fix(row.service, deployment, node_option(nodes) + " --replace",
                       "to run one version on exactly these machines")
          : deploy_fix(row.service, deployment, "", "to run one version on all of its machines")};
  const bool is_partial = deployment.is_rolling || deployment.has_stopped || !deployment.canaries.empty();
  if (is_partial && deployment.can_roll_back)
    append_fixes(fixes, {rollback_fix(row.service, deployment, "to return to the earlier version")});
  if (deployment.is_rollback && deployment.has_stopped)
    fixes.push_back({"p2p_admin deploy rollback " + row.service + " --max-failures 100%",
                     "to finish the rollback, even if further copies fail"});
  return fixes;
}

/// The names are those of the writer's table, and so are valid ids.
ProblemFixes fixes_of_missed_data(const std::string& service, const FixedNodes& nodes, const char* when) {
  constexpr std::size_t max_fixes = 5;  // the others are listed once these have been run
  ProblemFixes fixes;
  for (const std::string& id : nodes | std::views::take(max_fixes))
    fixes.push_back({fmt::format("p2p_admin service accept-loss {} --node {}", service, id), when});
  return fixes;
}

ProblemFixes fixes_of_lost_data(const std::string& service, const FixedNodes& nodes) {
  ProblemFixes fixes;
  if (!nodes.empty()) fixes.push_back(restore_fix(service, *nodes.begin()));
  append_fixes(fixes, fixes_of_missed_data(service, nodes,
                                           "if you do not need the data, or this stays after its restore"));
  return fixes;
}

bool awaits_confirmation(const ProblemRow* row) {
  return row != nullptr && row->state.reason.text().contains(unconfirmed_copy_reason);
}

/// From a step that DependencyWaits has worded; empty for other steps.
std::string awaited_dependency(std::string_view step) {
  for (const std::string_view begin : {"wait for ", "its dependency "})
    if (step.starts_with(begin))
      return std::string(step.substr(begin.size(), step.find(' ', begin.size()) - begin.size()));
  return {};
}

/// The names in a report come from another node, which must not be able to put its own words into an administrator's shell.
FixedNodes unsafe_nodes(const ProblemList& list) {
  FixedNodes unsafe;
  const auto check = [&unsafe](const std::vector<std::string>& ids) {
    for (const std::string& id : ids)
      if (id.starts_with('-') ||
          id.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") != std::string::npos)
        unsafe.insert(id);
  };
  for (const Problem& problem : list.summary) check(problem.nodes);
  for (const ProblemRow& row : list.problems) {
    check(row.nodes);
    for (const ReportedVersion& version : row.versions) check(version.nodes);
  }
  return unsafe;
}

bool names_unsafe_node(const ProblemFix& fix, const FixedNodes& unsafe) {
  return std::ranges::any_of(unsafe, [&](const std::string& id) { return fix.command.contains(id); });
}

/// Finds the fixes of a problem, which may be those of the problems that cause it.
class FixFinder {
 public:
  FixFinder(const ProblemList& list, const Value& deployments) : list_(list), deployments_(deployments) {}

  [[nodiscard]] ProblemFixes find(const Problem& problem) const {
    ProblemFixes fixes = of_problem(problem);
    const std::string& service = problem.id.scope.service;
    const FixedNodes disabled = disabled_copies(service);
    if (disabled.empty()) return fixes;
    // A deployment fails on a disabled copy. It follows even if enabling fails, since its files may remove `enabled = false`.
    for (ProblemFix& fix : fixes)
      if (deploys_to_all_copies(fix))
        fix.command =
            fmt::format("p2p_admin service enable {} {}; {}", service, node_option(disabled), fix.command);
    return fixes;
  }

 private:
  [[nodiscard]] ProblemFixes of_problem(const Problem& problem) const {
    if (problem.id.is(ProblemCode::node_draining)) return {resume_fix(problem.nodes)};
    const std::string& service = problem.id.scope.service;
    if (!is_service_name(service)) return {};  // another node has reported it, and a shell will read it
    const DeploymentOutline deployment = outline(service);
    const ProblemRow* const row = row_of_problem(problem, list_);
    if (problem.id.is(ProblemCode::service_versions_differ) && row != nullptr)
      return fixes_of_versions(*row, deployment);
    if (problem.id.is(ProblemCode::data_lost)) return fixes_of_lost_data(service, deployment.data_lost_on);
    if (problem.id.is(ProblemCode::data_left_behind))
      return fixes_of_missed_data(service, deployment.data_left_on,
                                  "if you do not need the data there; it deletes nothing");
    if (problem.id.is(ProblemCode::data_loss_inherited))
      return fixes_of_missed_data(
          service, deployment.data_lost_on.empty() ? deployment.data_left_on : deployment.data_lost_on,
          "if you do not need that data; it deletes nothing");
    if (problem.id.is(ProblemCode::data_split) || problem.id.is(ProblemCode::data_pinned))
      return {redeploy_fix(problem, deployment, "after you have set `stateful` in its service.toml")};
    if (problem.id.is(ProblemCode::placement_forbidden))
      return {redeploy_fix(problem, deployment, "as a user who may deploy it on its machines")};
    if (problem.id.is(ProblemCode::service_runs_nowhere) || problem.id.is(ProblemCode::copies_missing))
      return of_missing_copies(problem, deployment);
    if (problem.id.is(ProblemCode::stateful_copy_away)) return fixes_of_absent_holder(service, deployment);
    if (!problem.id.scope.machine || problem.nodes.empty()) return {};
    ProblemFixes fixes = of_missing_data(problem);
    if (!fixes.empty()) return fixes;
    if (problem.id.is(ProblemCode::service_waiting) && row != nullptr) fixes = of_dependency(*row);
    append_fixes(fixes, of_copies(problem));
    return fixes;
  }

  [[nodiscard]] DeploymentOutline outline(const std::string& service) const {
    return DeploymentOutline::read(deployments_[service]);
  }

  /// The nodes of the service's deployment on which it is disabled.
  [[nodiscard]] FixedNodes disabled_copies(const std::string& service) const {
    FixedNodes nodes;
    for (const Problem& other : list_.summary)
      if (other.id.scope.service == service && lists_action(other, "enable"))
        nodes.insert(other.nodes.begin(), other.nodes.end());
    if (nodes.empty()) return nodes;
    const FixedNodes deployed = outline(service).nodes;
    std::erase_if(nodes, [&](const std::string& id) { return !deployed.contains(id); });
    return nodes;
  }

  [[nodiscard]] bool lacks_variable_on(const std::string& service, const FixedNodes& nodes) const {
    const auto is_wanted = [&](const std::string& id) { return nodes.contains(id); };
    return std::ranges::any_of(list_.problems, [&](const ProblemRow& row) {
      return row.service == service && is_lack_of_variable(row.state.reason) &&
             std::ranges::any_of(row.nodes, is_wanted);
    });
  }

  /// Neither a reload nor a rollback starts a stateful copy that lacks its data.
  [[nodiscard]] ProblemFixes of_missing_data(const Problem& problem) const {
    ProblemFixes fixes;
    for (const Problem& other : list_.summary)
      for (const std::string& node : other.nodes)
        if (other.id.is(ProblemCode::stateful_data_missing) &&
            other.id.scope.service == problem.id.scope.service &&
            (!problem.id.scope.machine || std::ranges::count(problem.nodes, node) > 0))
          append_fixes(fixes,
                       fixes_of_missing_data(other.id.scope.service, node, outline(other.id.scope.service)));
    return fixes;
  }

  [[nodiscard]] ProblemFixes of_copies(const Problem& problem) const {
    if (problem.nodes.empty() || !awaits_confirmation(row_of_problem(problem, list_)))
      return fixes_of_copies(problem, outline(problem.id.scope.service));
    return {first_copy_fix(
        problem, {"restart"},
        "as an administrator, if no coordinator returns and you are sure that the copy was not moved")};
  }

  /// For the copies of the service on these nodes that do not run.
  [[nodiscard]] ProblemFixes of_stopped_copies(const std::string& service, const FixedNodes& nodes) const {
    ProblemFixes fixes;
    const auto is_wanted = [&](const std::string& id) { return nodes.contains(id); };
    for (const Problem& other : list_.summary)
      if (other.id.is(ProblemCode::service_not_running) && other.id.scope.service == service &&
          std::ranges::any_of(other.nodes, is_wanted))
        append_fixes(fixes, of_copies(other));
    return fixes;
  }

  [[nodiscard]] ProblemFixes of_dependency(const ProblemRow& waiting) const {
    const std::string name = awaited_dependency(waiting.state.step);
    if (!is_service_name(name)) return {};
    FixedNodes nodes(waiting.nodes.begin(), waiting.nodes.end());
    if (ProblemFixes fixes = of_stopped_copies(name, nodes); !fixes.empty()) return fixes;
    if (lacks_variable_on(name, nodes)) return {};
    const DeploymentOutline dependency = outline(name);
    if (std::ranges::includes(dependency.nodes, nodes)) return {};  // it is starting, or is waiting too
    // A deployment removes the service from the machines that it does not select.
    nodes.insert(dependency.nodes.begin(), dependency.nodes.end());
    return {deploy_fix(name, dependency, node_option(nodes) + (dependency.has_copies ? " --copies all" : ""),
                       "with the folder of " + name + ", to run it on exactly these machines")};
  }

  [[nodiscard]] ProblemFixes of_missing_copies(const Problem& problem,
                                               const DeploymentOutline& deployment) const {
    const std::string& service = problem.id.scope.service;
    const bool is_shortfall = problem.id.is(ProblemCode::copies_missing);
    ProblemFixes fixes = of_missing_data(problem);
    if (fixes.empty()) fixes = of_stopped_copies(service, deployment.nodes);
    append_fixes(fixes, fixes_of_absent_holder(service, deployment));
    std::vector<std::string> drained;
    for (const Problem& other : list_.summary)
      if (is_shortfall && other.id.is(ProblemCode::node_draining))
        for (const std::string& id : other.nodes)
          if (deployment.nodes.contains(id)) drained.push_back(id);
    if (!drained.empty()) fixes.push_back(resume_fix(drained));
    if (!fixes.empty() || lacks_variable_on(service, deployment.nodes)) return fixes;
    // A copy that is starting may be loading its data, which a move or a removal would leave behind.
    if (std::ranges::count(list_.starting, service) > 0) return fixes;
    // So would any of the following for a copy with data, whose machine may only be suspected so far.
    if (deployment.is_stateful || deployment.has_data) return fixes;
    fixes.push_back(deploy_fix(
        service, deployment, deployment.exists ? "--node NODES --accept removal:" + service : "--node NODES",
        "to select other machines, if you cannot start or add matching ones"));
    if (deployment.is_rolling) return fixes;
    fixes.push_back(is_shortfall ? deploy_fix(service, deployment, "--copies N", "to keep fewer copies")
                                 : ProblemFix{"p2p_admin deploy rm " + service, "if you no longer need it"});
    return fixes;
  }

  const ProblemList& list_;
  const Value& deployments_;
};

}  // namespace

const ProblemRow* row_of_problem(const Problem& problem, const ProblemList& list) {
  const auto found = std::ranges::find_if(list.problems, [&](const ProblemRow& row) {
    return row.id == problem.id && row.nodes == problem.nodes;
  });
  return found == list.problems.end() ? nullptr : &*found;
}

bool is_lack_of_variable(const ProblemReason& reason) {
  return reason.failure && reason.failure->step == "vars";
}

void add_problem_fixes(ProblemList& list, const Value& deployments) {
  const FixFinder finder(list, deployments);
  const FixedNodes unsafe = unsafe_nodes(list);
  for (Problem& problem : list.summary) {
    problem.fixes = finder.find(problem);
    std::erase_if(problem.fixes, [&](const ProblemFix& fix) { return names_unsafe_node(fix, unsafe); });
  }
}

}  // namespace p2p
