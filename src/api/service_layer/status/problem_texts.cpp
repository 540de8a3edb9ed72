#include "service_layer/status/problem_texts.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <string_view>

#include <fmt/format.h>
#include <p2p/detail/nearest.hpp>

#include "base/log.hpp"
#include "model/service_health.hpp"

namespace p2p {
namespace {

std::vector<std::string> texts_of(const Value& names) {
  std::vector<std::string> texts;
  if (names.is_array())
    for (const Value& name : names.as_array()) texts.push_back(cell_text(name));
  return texts;
}

bool has(const Value& list, const Value& item) {
  return list.is_array() && std::ranges::find(list.as_array(), item) != list.as_array().end();
}

/// The word for what is wrong with a node; empty: nothing.
std::string condition_of(const Value& node) {
  const std::string condition = cell_text(node_condition_of(node));
  if (is_off_as_expected(node)) return {};
  for (const char* bad : {"dead", "left", "suspected", "degraded", "starting", "draining"})
    if (condition == bad) return condition;
  return {};
}

/// The logger that says more about a kind of problem which only /cluster/problems reports; empty for other kinds.
std::string_view logger_of(std::string_view kind) {
  if (kind == "space") return "Audit";
  if (kind == "config") return "Config";
  if (kind == "inventory") return "Inventory";
  if (kind == "history") return "History";
  if (kind == "facts") return "Facts";
  if (kind == "network") return "Cluster";
  if (kind == "stalled_disk") return "Disk";
  return kind == "access" ? "Access" : "";
}

/// Reasons have the form "subject: what failed; what to do". "disk /data2 is 97% full" becomes "disk /data2 is full".
std::string subject_of_reason(std::string reason) {
  // Lists of machines follow the last two.
  for (const char* end : {": ", "; ", ", ", " (", " left for ", " for etcd on "})
    reason.resize(std::min(reason.size(), reason.find(end)));
  std::string subject;
  for (const auto part : std::views::split(reason, ' '))
    if (const std::string word(part.begin(), part.end()); word.find_first_not_of("0123456789.%") != word.npos)
      subject += (subject.empty() ? "" : " ") + word;
  return subject;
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

std::string service_problem(const Value& service, const std::vector<std::string>& names) {
  const std::string state = cell_text(service["status"]);
  const Value &reason = service["reason"], &refused = service["update"]["reason"];
  if (state != "running" && state != "starting")
    return ": " + state + (reason.is_null() ? "" : ", " + text_of_reason(reason));
  if (service["waits_long"] == Value(true)) return ' ' + long_wait_text(cell_text(service["step"]), names);
  if (!refused.is_null())
    return " runs its old version because the update failed: " + text_of_reason(refused);
  return service["problem"].is_null() ? "" : ": " + text_of_reason(service["problem"]);
}

std::vector<Problem> ProblemTexts::of_nodes(
    const std::function<std::string(const Value& node)>& reason) const {
  std::vector<NodeGroup> groups;
  for (const Value& node : nodes.as_array()) {
    const std::string condition = condition_of(node);
    if (condition.empty()) continue;
    const std::string why = reason(node);
    const auto same = std::ranges::find_if(
        groups, [&](const NodeGroup& group) { return group.condition == condition && group.reason == why; });
    (same == groups.end() ? groups.emplace_back(NodeGroup{condition, why, {}}) : *same)
        .nodes.push_back(&node);
  }
  std::vector<Problem> problems;
  for (const auto& [condition, why, members] : groups) {
    const bool is_silent = condition == "dead" || condition == "left" || condition == "suspected";
    const std::string kind = is_silent ? "missing" : condition;
    std::vector<std::string> names;
    for (const Value* node : members) names.push_back(cell_text((*node)["node_id"]));
    if (members.size() > names_on_screen) {
      problems.push_back(
          {fmt::format("{} nodes {}{}: {}", members.size(), condition_phrase(condition, true), why,
                       names_text(names, max_names)),
           condition == "starting" ? "p2p_admin nodes" : "p2p_admin nodes --status " + condition,
           kind,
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
           kind,
           {},
           {names[i]}});
  }
  return problems;
}

/// " on web-1, web-2 and 5 more"; empty when there are no other nodes.
std::string ProblemTexts::place(const Value& ids) const {
  const auto is_alive = [](const Value& node) { return node["status"] == Value("alive"); };
  if (nodes.size() < 2 || ids.size() == 0) return {};
  if (ids.size() > names_on_screen &&
      std::cmp_equal(ids.size(), std::ranges::count_if(nodes.as_array(), is_alive)))
    return fmt::format(" on all {} nodes", ids.size());
  return " on " + names_text(texts_of(ids), max_names);
}

Problem ProblemTexts::text_of_versions(const Value& problem) const {
  const Value& service = problem["service"];
  std::string text;
  bool has_versions = false;  // that differ; else only the files do
  const Value& versions = problem["versions"];
  for (const Value& version : versions.as_array())
    has_versions = has_versions || version["version"] != versions[0]["version"];
  for (const Value& version : versions.as_array())
    text += fmt::format("{}{} on {}", text.empty() ? "" : "; ",
                        cell_text(version[has_versions || service.is_null() ? "version" : "program"]),
                        names_text(texts_of(version["nodes"]), max_names));
  if (service.is_null())
    return {"the nodes have different versions of p2p_admin: " + text, "p2p_admin nodes -o wide"};
  const std::string name = cell_text(service);
  const Value& rarest = versions[versions.size() - 1]["nodes"];
  return {fmt::format("service {} has different {}: {}", name, has_versions ? "versions" : "files", text),
          "p2p_admin services " + name + coord_option(nodes, rarest)};
}

Problem ProblemTexts::text_of(const Value& problem) const {
  const Value& ids = problem["nodes"];
  const std::string on = place(ids), kind = cell_text(problem["kind"]);
  if (kind == "service") {
    const std::string name = cell_text(problem["service"]);
    return {"service " + name + on + service_problem(problem, services),
            "p2p_admin services " + name + coord_option(nodes, ids)};
  }
  const std::string reason = text_of_reason(problem["reason"]);
  if (const std::string name = cell_text(problem["service"]); problem["detail"].is_string())
    return {name + on + ": " + text_of_reason(problem["detail"]),
            kind == "deployment" ? "p2p_admin deploy ls" : "p2p_admin services " + name};
  if (const std::string_view logger = logger_of(kind); !logger.empty())
    return {(on.empty() ? "" : on.substr(1) + ": ") + reason,
            "p2p_admin logs --logger " + std::string(logger) +
                (on.empty() ? "" : " --node " + cell_text(ids[0]))};
  if (kind == "deployment") return {reason, "p2p_admin deploy ls"};
  if (kind == "coordinators")
    return {(on.empty() ? "" : on.substr(1) + ": ") + reason, "p2p_admin coordinators"};
  if (kind == "recovery")
    return {(on.empty() ? "" : on.substr(1) + ": ") + reason,
            "p2p_admin coordinators dismiss" + coord_option(nodes, ids)};
  if (kind == "boot" || kind == "superseded")
    return {(on.empty() ? "" : on.substr(1) + ": ") + reason, "p2p_admin nodes " + cell_text(ids[0])};
  if (kind == "notify") return {(on.empty() ? "" : on.substr(1) + ": ") + reason, "p2p_admin notify ls"};
  if (kind == "schedule" || kind == "scheduled_run" || kind == "runbook")
    return {(on.empty() ? "" : on.substr(1) + ": ") + reason, "p2p_admin runbook ls"};
  if (kind == "store") return {(on.empty() ? "" : on.substr(1) + ": ") + reason, "p2p_admin store ls"};
  if (kind == "hubs") return {(on.empty() ? "" : on.substr(1) + ": ") + reason, "p2p_admin hub ls"};
  if (kind == "disk" || kind == "unit")
    return {(on.empty() ? "" : on.substr(1) + ": ") + reason,
            kind == "disk" ? "p2p_admin facts 'disks.*' --where 'disks.full=*'"
                           : "p2p_admin facts units.failed --where 'units.failed=*'"};
  if (kind == "inodes" || kind == "package")
    return {(on.empty() ? "" : on.substr(1) + ": ") + reason,
            kind == "inodes" ? "p2p_admin facts 'disks.*' --where 'disks.inodes_full=*'"
                             : "p2p_admin facts unconfigured_packages --where 'unconfigured_packages=*'"};
  if (kind == "audit")
    return {"the audit log" + on + " cannot be written: " + reason,
            "p2p_admin logs --logger Audit" + (on.empty() ? "" : " --node " + cell_text(ids[0]))};
  return {(on.empty() ? "" : on.substr(1) + ": ") + reason, "p2p_admin services" + coord_option(nodes, ids)};
}

/// "shop: 1 of 2 copies unhealthy (web-3, for 4m): no database"
Problem ProblemTexts::text_of_health(const std::string& service, const Array& rows) const {
  std::set<std::string> copies, reasons;
  for (const Value& row : rows) {
    for (std::string& id : texts_of(row["nodes"])) copies.insert(std::move(id));
    reasons.insert(text_of_reason(row["detail"]));
  }
  const std::vector<std::string> unhealthy(copies.begin(), copies.end());
  for (const Value& node : nodes.as_array())
    if (node["status"] == Value("alive") && has(node["services"], service))
      copies.insert(cell_text(node["node_id"]));
  const Value& oldest =
      *std::ranges::min_element(rows, {}, [](const Value& row) { return cell_text(row["since"]); });
  std::string text =
      fmt::format("{}: {} of {} {} unhealthy ({}, for {}): {}", service, unhealthy.size(), copies.size(),
                  copies.size() == 1 ? "copy" : "copies", names_text(unhealthy, max_names),
                  elapsed_text(oldest["since"], now, ""), text_of_reason(oldest["detail"]));
  if (reasons.size() > 1) text += ", and other reasons";
  for (const Value& node : nodes.as_array())  // these get no calls in any case
    if (node["state"] == Value("draining") || node["state"] == Value("degraded"))
      copies.erase(cell_text(node["node_id"]));
  const auto is_callable = [&](const std::string& id) { return copies.contains(id); };
  if (are_checks_ignored(static_cast<std::size_t>(std::ranges::count_if(unhealthy, is_callable)),
                         copies.size()))
    text += "; checks are ignored, because too few copies are healthy, so calls still go to all";
  return {std::move(text), "p2p_admin services " + service, "health", service, unhealthy};
}

/// Without nodes whose condition is a problem already, and those that are too old to know their problems.
void ProblemTexts::add_silent_nodes(const Value& accounts, std::vector<Problem>& problems) const {
  if (!accounts.is_array()) return;
  std::set<std::string> known;
  for (const Value& row : nodes.as_array())
    if (!condition_of(row).empty() || is_off_as_expected(row)) known.insert(cell_text(row["node_id"]));
  std::map<std::string, std::vector<std::string>> silent;  // by cause
  for (const Value& account : accounts.as_array()) {
    const std::string outcome = cell_text(account["outcome"]), node = cell_text(account["node_id"]);
    if (outcome != "ok" && outcome != "no_such_method" && !known.contains(node))
      silent[account["error"].is_null() ? outcome : cell_text(account["error"]["message"])].push_back(node);
  }
  for (const auto& [cause, ids] : silent) {
    const bool is_one = ids.size() == 1;
    problems.push_back({fmt::format("{} {} did not report {} problems: {}", is_one ? "node" : "nodes",
                                    names_text(ids, max_names), is_one ? "its" : "their", cause),
                        is_one ? "p2p_admin nodes " + ids[0] : "p2p_admin nodes", "silent", "", ids});
  }
}

std::vector<Problem> ProblemTexts::of_cluster(const Value& response) const {
  std::vector<Problem> problems;
  const auto add = [&](const Value& row, bool is_warning) {
    Problem& problem =
        problems.emplace_back(row["versions"].is_array() ? text_of_versions(row) : text_of(row));
    problem.kind = cell_text(row["kind"]);
    if (row["service"].is_string()) problem.service = cell_text(row["service"]);
    problem.nodes = texts_of(row["nodes"]);
    problem.is_warning = is_warning;
    if (problem.kind != "service" && problem.kind != "audit")
      problem.subject =
          subject_of_reason(text_of_reason(row[row["detail"].is_string() ? "detail" : "reason"]));
  };
  std::map<std::string, Array> unhealthy;  // by service
  if (response["problems"].is_array())
    for (const Value& row : response["problems"].as_array()) {
      if (row["kind"] == Value("health"))
        unhealthy[cell_text(row["service"])].push_back(row);
      else
        add(row, false);
    }
  for (const auto& [service, rows] : unhealthy) problems.push_back(text_of_health(service, rows));
  add_silent_nodes(response["nodes"], problems);
  if (response["warnings"].is_array())
    for (const Value& row : response["warnings"].as_array()) add(row, true);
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
