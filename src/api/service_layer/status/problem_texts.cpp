#include "service_layer/status/problem_texts.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include <fmt/format.h>
#include <p2p/detail/nearest.hpp>

#include "base/log/log.hpp"
#include "model/method_path.hpp"
#include "model/previous_release.hpp"
#include "model/service_health.hpp"

namespace p2p {
namespace {

std::vector<std::string> texts_of(const Value& names) {
  std::vector<std::string> texts;
  if (names.is_array())
    for (const Value& name : names.as_array()) texts.push_back(cell_text(name));
  return texts;
}

std::vector<std::string> escaped_ids(std::vector<std::string> ids) {
  for (std::string& id : ids) id = escape_control(id);
  return ids;
}

bool has(const Value& list, const Value& item) {
  return list.is_array() && std::ranges::find(list.as_array(), item) != list.as_array().end();
}

/// The release of a machine that has never been online is unknown.
bool has_too_old_release(const Value& node) {
  const Value& metadata = node["metadata"];
  return node["status"] == Value("dead") && !string_or_empty(metadata["version"]).empty() &&
         is_too_old(metadata["protocol_level"].get<std::int64_t>(protocol_level));
}

Problem too_old_problem(const Value& node) {
  const std::string name = cell_text(node["node_id"]);
  return {fmt::format("node {} has release {}, and is left out of the cluster, which needs {} or later", name,
                      cell_text(node["metadata"]["version"]), previous_release),
          "on " + name + ": stop the node, install the new package, and start the node",
          make_problem(ProblemCode::release_too_old).id,
          {},
          {name}};
}

/// The word for what is wrong with a node; empty: nothing.
std::string condition_of(const Value& node) {
  const std::string condition = cell_text(node_condition_of(node));
  if (is_off_as_expected(node)) return {};
  for (const char* bad : {"dead", "left", "suspected", "degraded", "starting", "draining"})
    if (condition == bad) return condition;
  return {};
}

/// The logger that says more about a kind of problem; empty for other kinds.
std::string_view logger_of(std::string_view kind) {
  if (kind == "space") return "Audit";
  if (kind == "config") return "Config";
  if (kind == "inventory") return "Inventory";
  if (kind == "history") return "History";
  if (kind == "facts") return "Facts";
  if (kind == "network") return "Cluster";
  if (kind == "stalled_disk") return "Disk";
  if (kind == "audit") return "Audit";
  return kind == "access" ? "Access" : "";
}

/// The command that says more about a kind of problem, on whichever node it is; empty for other kinds.
std::string_view command_of_kind(std::string_view kind) {
  if (kind == "deployment" || kind == "endpoints") return "deploy ls";
  if (kind == "coordinators") return "coordinators";
  if (kind == "notify") return "notify ls";
  if (kind == "schedule" || kind == "scheduled_run" || kind == "runbook") return "runbook ls";
  if (kind == "store") return "store ls";
  if (kind == "hubs") return "hub ls";
  if (kind == "disk") return "facts 'disks.*' --where 'disks.full=*'";
  if (kind == "unit") return "facts units.failed --where 'units.failed=*'";
  if (kind == "inodes") return "facts 'disks.*' --where 'disks.inodes_full=*'";
  if (kind == "package") return "facts unconfigured_packages --where 'unconfigured_packages=*'";
  if (kind == "updates") return "facts left_out_updates --where 'left_out_updates=*'";
  return kind == "unreadable" ? "doctor" : "";
}

ProblemCode code_of_condition(std::string_view condition) {
  if (condition == "degraded") return ProblemCode::node_degraded;
  if (condition == "starting") return ProblemCode::node_starting;
  return condition == "draining" ? ProblemCode::node_draining : ProblemCode::node_missing;
}

/// What follows the service's name. `names`: all services, for a dependency that does not exist.
std::string service_problem(const ReportedState& state, const std::vector<std::string>& names) {
  const std::optional<ProblemCode> code = state.service_code();
  if (code == ProblemCode::service_not_running)
    return ": " + cell_text(state.status) + (state.reason.empty() ? "" : ", " + state.reason.text());
  if (code == ProblemCode::service_waiting) return ' ' + long_wait_text(cell_text(state.step), names);
  if (code == ProblemCode::service_update_failed)
    return " runs its old version because the update failed: " + state.update.reason.text();
  return code ? ": " + text_of_reason(state.problem) : "";
}

/// Nodes that are in the same condition for the same reason.
struct NodeGroup {
  std::string condition, reason;
  std::vector<const Value*> nodes;
};

}  // namespace

bool is_off_as_expected(const Value& node) {
  if (node["roaming"] == Value(true)) return node["status"] != Value("alive");
  if (node["status"] == Value("left")) return node["in_inventory"] != Value(true);
  return node["status"] == Value("dead") && node["ephemeral"] == Value(true);
}

std::string condition_phrase(const std::string& condition, bool of_several) {
  if (condition == "left") return of_several ? "have left" : "has left";
  return (of_several ? "are " : "is ") + condition;
}

std::string coord_option(const Value& nodes, const Value& ids) {
  std::string option;
  if (!nodes.is_array()) return option;
  const std::vector<std::string> names = texts_of(ids);
  const std::set<std::string_view> wanted(names.begin(), names.end());
  for (const Value& row : nodes.as_array()) {
    if (!row["node_id"].is_string() || !wanted.contains(row["node_id"].as_string())) continue;
    if (row["self"] == Value(true)) return {};
    if (option.empty() && row["status"] == Value("alive") && !row["via"].is_array())
      option = " --coord " + escape_control(node_address_text(row));
  }
  return option;
}

std::vector<Problem> ProblemTexts::of_nodes(
    const std::function<std::string(const Value& node)>& reason) const {
  std::vector<NodeGroup> groups;
  std::vector<Problem> problems;
  for (const Value& node : nodes.as_array()) {
    if (has_too_old_release(node) && node["in_inventory"] != Value(false)) {
      problems.push_back(too_old_problem(node));
      continue;
    }
    const std::string condition = condition_of(node);
    if (condition.empty()) continue;
    const std::string why = reason(node);
    const auto same = std::ranges::find_if(
        groups, [&](const NodeGroup& group) { return group.condition == condition && group.reason == why; });
    (same == groups.end() ? groups.emplace_back(NodeGroup{condition, why, {}}) : *same)
        .nodes.push_back(&node);
  }
  for (const auto& [condition, why, members] : groups) {
    const ProblemIdentity id = make_problem(code_of_condition(condition)).id;
    const bool is_silent = id.is(ProblemCode::node_missing);
    std::vector<std::string> names;
    for (const Value* node : members) names.push_back(cell_text((*node)["node_id"]));
    if (members.size() > names_on_screen) {
      problems.push_back(
          {fmt::format("{} nodes {}{}: {}", members.size(), condition_phrase(condition, true), why,
                       names_text(names, max_names)),
           condition == "starting" ? "p2p_admin nodes" : "p2p_admin nodes --status " + condition,
           id,
           {},
           names});
      continue;
    }
    for (std::size_t i = 0; i < members.size(); ++i)
      problems.push_back(
          {fmt::format(
               "node {} {}{}", names[i], condition_phrase(condition, false),
               is_silent ? ", last seen " + elapsed_text((*members[i])["last_seen"], now, " ago") : why),
           "p2p_admin nodes " + names[i],
           id,
           {},
           {names[i]}});
  }
  return problems;
}

/// " on web-1, web-2 and 5 more"; empty when there are no other nodes.
std::string ProblemTexts::place(const std::vector<std::string>& ids) const {
  const auto is_alive = [](const Value& node) { return node["status"] == Value("alive"); };
  if (nodes.size() < 2 || ids.empty()) return {};
  if (ids.size() > names_on_screen &&
      std::cmp_equal(ids.size(), std::ranges::count_if(nodes.as_array(), is_alive)))
    return fmt::format(" on all {} nodes", ids.size());
  return " on " + names_text(escaped_ids(ids), max_names);
}

Problem ProblemTexts::text_of_versions(const ProblemRow& row) const {
  const bool only_files_differ =
      !row.service.empty() && std::ranges::all_of(row.versions, [&](const ReportedVersion& each) {
        return each.version == row.versions.front().version;
      });
  std::string text;
  bool has_other_package = false;
  for (const ReportedVersion& each : row.versions) {
    has_other_package = has_other_package || each.package != row.versions.front().package;
    std::string version = only_files_differ ? each.program : each.version.value_or("");
    // Copies of one package differ if their files were edited, which only the hash of those files shows.
    const bool is_shared = std::ranges::count(row.versions, each.package, &ReportedVersion::package) > 1;
    if (!each.package.empty()) version = each.package.substr(0, 7) + (is_shared ? " (" + version + ')' : "");
    text += fmt::format("{}{} on {}", text.empty() ? "" : "; ", cell_text(version),
                        names_text(escaped_ids(each.nodes), max_names));
  }
  if (row.service.empty())
    return {"the nodes have different versions of p2p_admin: " + text, "p2p_admin nodes -o wide"};
  const std::string name = cell_text(row.service);
  return {fmt::format("service {} has different {}: {}", name,
                      only_files_differ && !has_other_package ? "files" : "versions", text),
          "p2p_admin services " + name};
}

/// Without the program's name.
std::string ProblemTexts::hint_of(const ProblemRow& row) const {
  const std::string& kind = row.id.kind;
  if (row.id.is(ProblemCode::data_lost) || row.id.is(ProblemCode::data_left_behind))
    return is_service_name(row.id.scope.service) ? "deploy ls " + row.id.scope.service : "deploy ls";
  if (const std::string_view command = command_of_kind(kind); !command.empty()) return std::string(command);
  if (row.id.is(ProblemCode::deployed_files_edited) || row.id.is(ProblemCode::deployed_version_missing) ||
      row.id.is(ProblemCode::package_lost) || row.id.is(ProblemCode::deployments_not_saved))
    return "deploy ls";
  const bool is_raised = row.id.is(ProblemCode::service_raised);
  if (kind == "service" || (row.detail && !is_raised)) return "services " + cell_text(row.service);
  const std::string first = row.nodes.empty() ? "-" : cell_text(row.nodes.front());
  std::string logger = is_raised ? "Service." + cell_text(row.service) : std::string(logger_of(kind));
  if (kind == "event") logger = "Service." + cell_text(row.id.scope.service);
  if (!logger.empty())
    return "logs --logger " + logger + (place(row.nodes).empty() ? "" : " --node " + first);
  if (kind == "boot" || kind == "superseded") return "nodes " + first;
  const std::string coord = coord_option(nodes, Array(row.nodes.begin(), row.nodes.end()));
  if (row.id.is(ProblemCode::variables_not_saved))
    return "facts 'disks.*'" + (place(row.nodes).empty() ? "" : " --node " + first);
  if (row.id.is(ProblemCode::variable_change_waiting)) return "doctor" + coord;
  if (kind == "variable") return "var ls";
  if (kind == "certificate" || kind == "raised") return "doctor" + coord;
  // `services` covers all nodes, and with --coord it would need a login on the other machine.
  return kind == "recovery" ? "coordinators dismiss" + coord : "services";
}

Problem ProblemTexts::text_of(const ProblemRow& row) const {
  const std::string on = place(row.nodes), hint = "p2p_admin " + hint_of(row),
                    reason = row.state.reason.text();
  if (row.id.kind == "service")
    return {"service " + cell_text(row.service) + on + service_problem(row.state, services), hint};
  if (row.detail) return {cell_text(row.service) + on + ": " + text_of_reason(*row.detail), hint};
  if (row.id.is(ProblemCode::audit_unwritable))
    return {"the audit log" + on + " cannot be written: " + reason, hint};
  return {on.empty() || row.id.kind == "deployment" ? reason : on.substr(1) + ": " + reason, hint};
}

/// "shop: 1 of 2 copies unhealthy (web-3, for 4m): no database"
Problem ProblemTexts::text_of_health(const std::string& service, const std::vector<ProblemRow>& rows) const {
  std::set<std::string> copies, reasons;
  for (const ProblemRow& row : rows) {
    for (std::string& id : escaped_ids(row.nodes)) copies.insert(std::move(id));
    reasons.insert(text_of_reason(row.detail.value_or("")));
  }
  const std::vector<std::string> unhealthy(copies.begin(), copies.end());
  for (const Value& node : nodes.as_array())
    if (node["status"] == Value("alive") && has(node["services"], service))
      copies.insert(cell_text(node["node_id"]));
  const ProblemRow& oldest = *std::ranges::min_element(rows, {}, &ProblemRow::since);
  std::string text =
      fmt::format("{}: {} of {} {} unhealthy ({}, for {}): {}", service, unhealthy.size(), copies.size(),
                  copies.size() == 1 ? "copy" : "copies", names_text(unhealthy, max_names),
                  elapsed_text(oldest.since, now, ""), text_of_reason(oldest.detail.value_or("")));
  if (reasons.size() > 1) text += ", and other reasons";
  for (const Value& node : nodes.as_array())  // these get no calls in any case
    if (node["state"] == Value("draining") || node["state"] == Value("degraded"))
      copies.erase(cell_text(node["node_id"]));
  const auto is_callable = [&](const std::string& id) { return copies.contains(id); };
  if (are_checks_ignored(static_cast<std::size_t>(std::ranges::count_if(unhealthy, is_callable)),
                         copies.size()))
    text += "; checks are ignored, because too few copies are healthy, so calls still go to all";
  return {std::move(text), "p2p_admin services " + service, oldest.id, service, unhealthy};
}

/// Without nodes whose condition is a problem already, and those that are too old to know their problems.
void ProblemTexts::add_silent_nodes(const Array& accounts, std::vector<Problem>& problems) const {
  std::set<std::string> known;
  for (const Value& row : nodes.as_array())
    if (!condition_of(row).empty() || is_off_as_expected(row)) known.insert(cell_text(row["node_id"]));
  std::map<std::string, std::vector<std::string>> silent;  // by cause
  for (const Value& account : accounts) {
    const std::string outcome = cell_text(account["outcome"]), node = cell_text(account["node_id"]);
    if (outcome != "ok" && outcome != "no_such_method" && !known.contains(node))
      silent[account["error"].is_null() ? outcome : cell_text(account["error"]["message"])].push_back(node);
  }
  for (const auto& [cause, ids] : silent) {
    const bool is_one = ids.size() == 1;
    problems.push_back({fmt::format("{} {} did not report {} problems: {}", is_one ? "node" : "nodes",
                                    names_text(ids, max_names), is_one ? "its" : "their", cause),
                        is_one ? "p2p_admin nodes " + ids[0] : "p2p_admin nodes",
                        make_problem(ProblemCode::node_silent).id, "", ids});
  }
}

std::vector<Problem> ProblemTexts::of_cluster(const ProblemList& list) const {
  std::vector<Problem> problems;
  const auto add = [&](const ProblemRow& row, Problem::Severity severity) {
    Problem& problem = problems.emplace_back(row.versions.empty() ? text_of(row) : text_of_versions(row));
    problem.id = row.id;
    problem.service = escape_control(row.service);
    problem.nodes = escaped_ids(row.nodes);
    problem.severity = severity;
  };
  std::map<std::string, std::vector<ProblemRow>> unhealthy;  // by service
  for (const ProblemRow& row : list.problems) {
    if (row.id.is(ProblemCode::service_unhealthy))
      unhealthy[cell_text(row.service)].push_back(row);
    else
      add(row, Problem::Severity::problem);
  }
  for (const auto& [service, rows] : unhealthy) problems.push_back(text_of_health(service, rows));
  add_silent_nodes(list.nodes, problems);
  for (const ProblemRow& row : list.warnings) add(row, Problem::Severity::warning);
  return problems;
}

std::string long_wait_text(const std::string& step, const std::vector<std::string>& names) {
  constexpr std::string_view begin = "wait for ";
  if (!step.starts_with(begin)) return "has waited for over 30 s: " + escape_control(step);
  const std::string dependency = step.substr(begin.size());
  std::string text = "has waited for " + escape_control(dependency) + " for over 30 s";
  if (names.empty()) return text;
  text += ", ";
  if (std::ranges::find(names, dependency) != names.end()) return text + "which is not running";
  const std::string near = nearest(dependency, names);
  return text + "which does not exist" + (near.empty() ? "" : "; did you mean " + near + '?');
}

}  // namespace p2p
