#include "service_layer/status/cluster_problems.hpp"

#include <algorithm>
#include <functional>

#include "base/json.hpp"

namespace p2p {
namespace {

void add_node(Value& row, const std::string& node) {
  Value nodes = row["nodes"].is_array() ? row["nodes"] : Value::array();
  nodes.push_back(node);
  row.set("nodes", std::move(nodes));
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
}

void ClusterProblems::add_version(Versions& versions, Value version, const std::string& node) {
  std::string text = json::dump(version);
  add_node(versions.try_emplace(std::move(text), std::move(version)).first->second, node);
}

void ClusterProblems::append_difference(Value& problems, Versions versions, const std::string& service) {
  if (versions.size() < 2) return;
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
