#include "service_layer/status/cluster_problems.hpp"

#include <algorithm>
#include <functional>

#include "base/json.hpp"

namespace p2p {
namespace {

/// In place: a copy of the list for each node would cost the square of the fleet.
void add_node(Value& row, const std::string& node) {
  if (!row["nodes"].is_array()) row.set("nodes", Value::array());
  std::ranges::find(row.make_object(), "nodes", &Member::first)->second.push_back(node);
}

void insert_names(std::set<std::string>& names, const Value& list) {
  if (!list.is_array()) return;
  for (const Value& name : list.as_array())
    if (name.is_string()) names.insert(name.as_string());
}

/// The same failure has another build log on each node.
Value without_log(Value reason) {
  if (reason.is_object())
    std::erase_if(reason.make_object(), [](const Member& member) { return member.first == "log"; });
  return reason;
}

/// By which problems are compared.
std::string text_of_problem(Value problem) {
  if (const Value& reason = problem["reason"]; !reason.is_null()) problem.set("reason", without_log(reason));
  if (Value update = problem["update"]; update.is_object())
    problem.set("update", std::move(update.set("reason", without_log(update["reason"]))));
  return json::dump(problem);
}

}  // namespace

Value service_problem_row(std::string_view kind, const std::string& service, const std::string& detail) {
  return {{"kind", kind}, {"service", service}, {"reason", service + ": " + detail}, {"detail", detail}};
}

void ClusterProblems::add(const std::string& node, const Value& report) {
  if (report["problems"].is_array())
    for (const Value& problem : report["problems"].as_array()) {
      if (!problem.is_object()) continue;
      Value& row = problems_.try_emplace(text_of_problem(problem), problem).first->second;
      add_node(row, node);
    }
  if (report["programs"].is_object())
    for (const auto& [service, version] : report["programs"].as_object())
      if (version.is_object()) add_version(programs_[service], version, node);
  add_warnings(node, report["warnings"]);
  add_running(report);
}

/// A warning with the member `about` concerns that node, and several nodes may report it.
void ClusterProblems::add_warnings(const std::string& node, const Value& warnings) {
  if (!warnings.is_array()) return;
  for (Value warning : warnings.as_array()) {
    if (!warning.is_object()) continue;
    const std::string about = warning["about"].is_string() ? warning["about"].as_string() : node;
    std::erase_if(warning.make_object(), [](const Member& member) { return member.first == "about"; });
    const std::string text = json::dump(warning);
    if (warned_.emplace(text, about).second)
      add_node(warnings_.try_emplace(text, warning).first->second, about);
  }
}

void ClusterProblems::add_running(const Value& report) {
  insert_names(running_, report["running"]);
  if (report["running"].is_array() || !report["programs"].is_object()) return;
  for (const auto& [service, program] : report["programs"].as_object())
    if (!program["version"].is_null()) running_on_older_.insert(service);
}

void ClusterProblems::expect_running(const Value& folders, const Value& rows) {
  std::set<std::string> expected;
  insert_names(expected, folders);
  // A service may have another name than its folder, so an unknown one on an older node may be any of them.
  const bool is_certain = std::ranges::includes(expected, running_on_older_);
  for (const Value& row : rows.as_array())  // of nodes that have not answered, and during a reload
    if (row["status"] == Value("alive")) insert_names(running_, row["services"]);
  for (const std::string& folder : expected) {
    if (running_.contains(folder)) continue;
    Value row = service_problem_row("deployment", folder,
                                    is_certain ? "it is deployed, but runs on no node"
                                               : "it is deployed, but runs on no node, unless a node of an "
                                                 "earlier release runs it under another name");
    row.set("nodes", Value::array());
    problems_.emplace(json::dump(row), row);
  }
}

Value ClusterProblems::take_warnings() {
  Value warnings = Value::array();
  for (auto& [text, warning] : warnings_) warnings.push_back(std::move(warning));
  return warnings;
}

void ClusterProblems::add_version(Versions& versions, Value version, const std::string& node) {
  std::string text = json::dump(version);
  add_node(versions.try_emplace(std::move(text), std::move(version)).first->second, node);
}

void ClusterProblems::append_difference(Value& problems, Versions versions, const std::string& service) {
  if (versions.size() < 2) return;
  // A copy that has failed has no version, which is no difference if it has the same files.
  const Value &first = versions.begin()->second, &last = versions.rbegin()->second;
  if (versions.size() == 2 && first["program"] == last["program"] &&
      (first["version"].is_null() || last["version"].is_null()))
    return;
  Array sorted;
  for (auto& [text, version] : versions) sorted.push_back(std::move(version));
  std::ranges::sort(sorted, std::greater(), [](const Value& version) {
    return std::pair(version["nodes"].size(), json::dump(version));
  });
  Value row{{"kind", "versions"}};
  if (!service.empty()) row.set("service", service);
  row.set("versions", Value(std::move(sorted)));
  problems.push_back(std::move(row));
}

Value ClusterProblems::take(const Value& rows) {
  Value problems = Value::array();
  for (auto& [text, problem] : problems_) problems.push_back(std::move(problem));
  Versions of_nodes;
  for (const Value& row : rows.as_array())
    if (const Value& version = row["metadata"]["version"];
        row["status"] == Value("alive") && version.is_string() && !version.as_string().empty())
      add_version(of_nodes, Value{{"version", version}}, row["node_id"].as_string());
  append_difference(problems, std::move(of_nodes), {});
  for (auto& [service, versions] : programs_) append_difference(problems, std::move(versions), service);
  return problems;
}

}  // namespace p2p
