#include "service_layer/status/problem_list.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "base/endpoint.hpp"
#include "net/host_port.hpp"

namespace p2p {
namespace {

/// ": REASON" for a node that is degraded or starting; empty when unknown.
std::string state_reason(const Value& status, const Value& node) {
  if (node["state"] == Value("degraded") && node["degraded"].is_string())
    return ": " + cell_text(node["degraded"]);
  if (node["state"] != Value("starting") || node["self"] != Value(true)) return {};
  if (status["ready_checks"].is_array())
    for (const Value& check : status["ready_checks"].as_array())
      if (check["ok"] == Value(false) && check["text"].is_string()) return ": " + cell_text(check["text"]);
  return {};
}

/// The command that starts a coordinator at the first address the node tries to join.
std::string coordinator_line(const Value& status) {
  constexpr std::uint16_t usual = 8001;
  const Value& seed = status["seeds"].size() > 0 ? status["seeds"][0] : status["seeds"];
  const auto at = split_host_port(seed.is_string() ? seed.as_string() : "", usual);
  if (!at) return "p2p_admin coordinator";
  const auto address = Endpoint::parse(at->host, at->port);
  const bool is_local = at->host == "localhost" || (address && address->is_loopback());
  return (is_local ? "" : "on " + cell_text(Value(at->host)) + ": ") + "p2p_admin coordinator" +
         (at->port == usual ? "" : fmt::format(" --port {}", at->port));
}

/// Of the connected node, from its list of services: for one that does not know those of the others.
void add_service_problems(const Value& status, const std::vector<std::string>& names,
                          std::vector<Problem>& problems) {
  if (!status["services"].is_array()) return;
  for (const Value& service : status["services"].as_array()) {
    const std::string name = cell_text(service["name"]), problem = service_problem(service, names);
    if (!problem.empty()) problems.push_back({"service " + name + problem, "p2p_admin services " + name});
  }
  const Value& of_folder = status["folder_problems"];
  for (std::size_t i = 0; i < of_folder.size(); ++i)
    problems.push_back({text_of_reason(of_folder[i]), "p2p_admin services"});
}

std::vector<Problem> contact_problems(const Value& status) {
  std::vector<Problem> problems;
  const bool dials_out = std::ranges::any_of(status["nodes"].as_array(), [](const Value& node) {
    return node["self"] == Value(true) && node["dial_out"] == Value(true);
  });
  const Value& network = status["cluster"]["network_health"];
  if (network["coordinator_available"] == Value(false))
    problems.push_back(
        dials_out ? Problem{"no coordinator is reachable through a hub", "p2p_admin doctor", "contact"}
                  : Problem{"no coordinator is reachable", coordinator_line(status), "contact"});
  if (network["detached"] == Value(true))
    problems.push_back(
        {"this node has lost contact with many nodes: they are off, or the network is partitioned",
         "p2p_admin nodes", "contact"});
  return problems;
}

Problem read_summary_row(const Value& row, bool is_short) {
  Problem problem{.what = cell_text(row[is_short && row["short_text"].is_string() ? "short_text" : "text"]),
                  .hint = cell_text(row["hint"]),
                  .kind = cell_text(row["kind"]),
                  .service = row["service"].is_string() ? cell_text(row["service"]) : "",
                  .is_warning = row["severity"] == Value("warning")};
  if (row["nodes"].is_array())
    for (const Value& id : row["nodes"].as_array()) problem.nodes.push_back(cell_text(id));
  return problem;
}

}  // namespace

std::vector<Problem> problems_of(const Value& status, WallTime now, std::size_t max_names) {
  std::vector<Problem> problems;
  const Value& reported = status["cluster_problems"];
  if (reported["summary"].is_array()) {
    for (const Value& row : reported["summary"].as_array())
      problems.push_back(read_summary_row(row, max_names != all_names));
    return problems;
  }
  ProblemTexts texts{.nodes = status["nodes"], .max_names = max_names, .now = now};
  if (status["services"].is_array())
    for (const Value& service : status["services"].as_array())
      texts.services.push_back(cell_text(service["name"]));
  problems = texts.of_nodes([&](const Value& node) { return state_reason(status, node); });
  if (reported.is_object())
    std::ranges::move(texts.of_cluster(reported), std::back_inserter(problems));
  else
    add_service_problems(status, texts.services, problems);
  const std::vector<Problem> of_contact = contact_problems(status);
  problems.insert(std::ranges::find_if(problems, &Problem::is_warning), of_contact.begin(), of_contact.end());
  return problems;
}

bool is_in_own_documents(const Problem& problem, const Value& nodes) {
  const std::string& kind = problem.kind;
  return (kind == "service" || kind == "folder" || kind == "audit" || kind == "hubs") &&
         problem.nodes.size() == 1 && std::ranges::any_of(nodes.as_array(), [&](const Value& node) {
           return node["self"] == Value(true) && node["node_id"] == Value(problem.nodes.front());
         });
}

Value problem_summary(const Value& status, WallTime now) {
  const std::vector<Problem> whole = problems_of(status, now);
  const std::vector<Problem> shortened = problems_of(status, now, names_on_screen);
  Value rows = Value::array();
  for (std::size_t i = 0; i < whole.size(); ++i) {
    const Problem& problem = whole[i];
    Value row{{"severity", problem.is_warning ? "warning" : "problem"},
              {"kind", problem.kind},
              {"text", problem.what},
              {"hint", problem.hint},
              {"nodes", Array(problem.nodes.begin(), problem.nodes.end())}};
    if (shortened[i].what != problem.what) row.set("short_text", shortened[i].what);
    if (!problem.service.empty()) row.set("service", problem.service);
    if (!problem.subject.empty()) row.set("subject", problem.subject);
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace p2p
