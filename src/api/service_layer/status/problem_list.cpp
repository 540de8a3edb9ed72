#include "service_layer/status/problem_list.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "base/endpoint.hpp"
#include "net/addresses/host_port.hpp"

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
ProblemList problems_of_services(const Value& status) {
  ProblemList list;
  if (!status["services"].is_array()) return list;
  for (const Value& service : status["services"].as_array())
    if (auto row = ProblemRow::of_state(plain_text(service["name"]), service))
      list.problems.push_back(*std::move(row));
  const Value& of_folder = status["folder_problems"];
  for (std::size_t i = 0; i < of_folder.size(); ++i)
    list.problems.push_back(
        ProblemRow::of(make_problem(ProblemCode::services_folder_invalid, {plain_text(of_folder[i])})));
  return list;
}

std::vector<Problem> contact_problems(const Value& status) {
  std::vector<Problem> problems;
  const bool dials_out = std::ranges::any_of(status["nodes"].as_array(), [](const Value& node) {
    return node["self"] == Value(true) && node["dial_out"] == Value(true);
  });
  const Value& network = status["cluster"]["network_health"];
  if (network["coordinator_available"] == Value(false))
    problems.push_back(
        {dials_out ? "no coordinator is reachable through a hub" : "no coordinator is reachable",
         dials_out ? "p2p_admin doctor" : coordinator_line(status),
         make_problem(ProblemCode::no_coordinator).id});
  if (network["detached"] == Value(true))
    problems.push_back(
        {"this node has lost contact with many nodes: they are off, or the network is partitioned",
         "p2p_admin nodes", make_problem(ProblemCode::contact_lost).id});
  return problems;
}

std::vector<Problem> worded_problems(const Value& status, const ProblemList& list, WallTime now,
                                     std::size_t max_names) {
  ProblemTexts texts{.nodes = status["nodes"], .max_names = max_names, .now = now};
  if (status["services"].is_array())
    for (const Value& service : status["services"].as_array())
      texts.services.push_back(cell_text(service["name"]));
  for (const ProblemRow& row : list.problems)  // a stopped service of another node is in no catalogue
    if (!texts.services.empty() && row.id.is(ProblemCode::service_not_running))
      texts.services.push_back(cell_text(row.service));
  std::vector<Problem> problems =
      texts.of_nodes([&](const Value& node) { return state_reason(status, node); });
  std::ranges::move(texts.of_cluster(list), std::back_inserter(problems));
  const std::vector<Problem> of_contact = contact_problems(status);
  problems.insert(std::ranges::find_if(problems, &Problem::is_warning), of_contact.begin(), of_contact.end());
  return problems;
}

}  // namespace

std::vector<Problem> problems_of(const Value& status, WallTime now, std::size_t max_names) {
  const Value& reported = status["cluster_problems"];
  ProblemList list = reported.is_object() ? ProblemList::read(reported) : problems_of_services(status);
  if (!reported["summary"].is_array()) return worded_problems(status, list, now, max_names);
  for (Problem& problem : list.summary) {
    problem.what =
        cell_text(max_names == all_names || problem.short_text.empty() ? problem.what : problem.short_text);
    problem.hint = cell_text(problem.hint);
    for (ProblemFix& fix : problem.fixes) fix = {cell_text(fix.command), cell_text(fix.when)};
  }
  return std::move(list.summary);
}

bool is_in_own_documents(const Problem& problem, const Value& nodes) {
  const std::string& kind = problem.id.kind;
  return (kind == "service" || kind == "folder" || kind == "audit" || kind == "hubs") &&
         problem.nodes.size() == 1 && std::ranges::any_of(nodes.as_array(), [&](const Value& node) {
           return node["self"] == Value(true) && node["node_id"] == Value(problem.nodes.front());
         });
}

std::vector<Problem> problem_summary(const Value& status, const ProblemList& list, WallTime now) {
  std::vector<Problem> whole = worded_problems(status, list, now, all_names);
  const std::vector<Problem> shortened = worded_problems(status, list, now, names_on_screen);
  for (std::size_t i = 0; i < whole.size(); ++i)
    if (shortened[i].what != whole[i].what) whole[i].short_text = shortened[i].what;
  return whole;
}

std::string hint_with_code(const Problem& problem) {
  return problem.id.code.empty() ? problem.hint : problem.hint + "  # " + cell_text(problem.id.code);
}

}  // namespace p2p
