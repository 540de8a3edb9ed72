#include "cli/commands/doctor/cluster.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/time/calendar_time.hpp"
#include "cli/commands/doctor/network.hpp"
#include "cli/commands/doctor/programs.hpp"
#include "cli/commands/doctor/tunnels.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/quorum_text.hpp"
#include "model/value_text.hpp"
#include "service_layer/status/problem_list.hpp"

namespace p2p {
namespace {

/// What is wrong with one node, or with several in the same way.
struct Finding {
  std::string condition;  ///< "dead"; empty: another version
  std::string details;
  std::vector<std::string> nodes;
  std::vector<std::string> last_seen{};  ///< of each node: ", last seen 3h ago", or empty
};

void add_finding(std::vector<Finding>& findings, const std::string& node, const std::string& condition,
                 const std::string& details, std::string last_seen = {}) {
  const auto same = std::ranges::find_if(findings, [&](const Finding& finding) {
    return finding.condition == condition && finding.details == details;
  });
  Finding& finding = same == findings.end() ? findings.emplace_back(Finding{condition, details, {}}) : *same;
  finding.nodes.push_back(node);
  finding.last_seen.push_back(std::move(last_seen));
}

std::string hint_for_off_node(const std::string& id, const Array& rows) {
  const bool is_coordinator = std::ranges::any_of(rows, [&](const Value& row) {
    return row["node_id"] == Value(id) && row["role"] == Value("coordinator");
  });
  return is_coordinator ? "start it again; to see what works without it: p2p_admin coordinators"
                        : "start it again, or remove it: p2p_admin forget " + id;
}

void report_finding(const Finding& finding, const Array& rows, std::size_t max_names, DoctorReport& report) {
  const auto& [condition, details, nodes, last_seen] = finding;
  if (nodes.size() > names_on_screen)
    return report.warn(
        "cluster",
        fmt::format("{} nodes {}{}: {}", nodes.size(),
                    condition.empty() ? "run " : condition_phrase(condition, true), details,
                    names_text(nodes, max_names)),
        condition.empty() ? "p2p_admin nodes -o wide" : "p2p_admin nodes --status " + condition);
  const bool is_off = condition == "dead" || condition == "left";
  for (std::size_t i = 0; i < nodes.size(); ++i)
    report.warn("cluster",
                nodes[i] + ' ' + (condition.empty() ? "runs " : condition_phrase(condition, false)) +
                    details + last_seen[i],
                is_off ? hint_for_off_node(nodes[i], rows) : "p2p_admin nodes " + nodes[i]);
}

/// `doctor` judges one machine. The problems of the others are for `status --check`.
bool is_of_own_service(const Problem& problem, const Value& nodes) {
  if (problem.is_warning() || !problem.id.scope.machine || problem.id.scope.service.empty()) return false;
  return std::ranges::any_of(nodes.as_array(), [&](const Value& row) {
    return row["self"] == Value(true) &&
           std::ranges::count(problem.nodes, string_or_empty(row["node_id"])) > 0;
  });
}

/// The node's list of problems, without those that other checks report in more detail.
void check_problems(P2PClient& node, const Value& nodes, WallTime now, std::size_t max_names,
                    DoctorReport& report) {
  const auto found = node.get("/cluster/problems");
  if (!found && found.error().code() != Errc::not_found)  // an older node does not know them
    report.warn("cluster", "its problems could not be read: " + found.error().message(), "p2p_admin status");
  if (!found || !nodes.is_array()) return;
  for (Problem& problem :
       problems_of(Value{{"nodes", nodes}, {"cluster_problems", *found}}, now, max_names)) {
    const bool is_about_members = problem.id.is(ProblemCode::node_missing) ||
                                  problem.id.is(ProblemCode::node_degraded) || problem.id.kind == "contact" ||
                                  problem.id.is(ProblemCode::releases_differ) ||
                                  problem.id.is(ProblemCode::release_too_old);
    if (is_about_members || is_in_own_documents(problem, nodes)) continue;
    std::string code = problem.id.code;
    if (is_of_own_service(problem, nodes))
      report.fail("cluster", std::move(problem.what), std::move(problem.hint), std::move(code));
    else
      report.warn("cluster", std::move(problem.what), std::move(problem.hint), std::move(code));
  }
}

void check_quorum(P2PClient& node, const Value& nodes, DoctorReport& report) {
  const Value quorum =
      may_have_quorum(nodes) ? node.get("/cluster/coordinators").value_or(Value())["quorum"] : Value();
  if (quorum.is_null()) return;
  if (is_full_quorum(quorum)) return report.ok("quorum", quorum_text(quorum));
  if (quorum["state"] != Value("no_majority"))
    return report.warn("quorum", quorum_text(quorum), "p2p_admin coordinators");
  report.fail("quorum", quorum_text(quorum),
              "start the other coordinators or, if they are lost for good: p2p_admin coordinators recover");
}

}  // namespace

void report_members(const Value& nodes, const Value& status, DoctorReport& report, std::size_t max_names) {
  constexpr std::string_view name = "cluster";
  if (!nodes["nodes"].is_array()) return;
  std::size_t living = 0, problems = 0;
  const std::string own_version =
      nodes["nodes"].size() == 0 ? "" : string_or_empty(nodes["nodes"][0]["metadata"]["version"]);
  const auto& rows = nodes["nodes"].as_array();
  const auto self = std::ranges::find_if(rows, [](const Value& node) { return node["self"] == Value(true); });
  const int own_level = self == rows.end() ? 1 : (*self)["metadata"]["protocol_level"].get<int>(1);
  const auto count = [&](std::string_view state) {
    return std::ranges::count_if(rows,
                                 [&](const Value& node) { return string_or_empty(node["status"]) == state; });
  };
  // A node that reaches the majority is not the one that is cut off; the others get their own lines below.
  const bool reaches_most = count("alive") > std::max<std::ptrdiff_t>(1, count("dead") + count("suspected"));
  if (status["network_health"]["detached"] == Value(true) && !reaches_most) {
    ++problems;
    report.fail(name,
                "the node has lost contact with many nodes: they are off, or the network is partitioned",
                "if those nodes are running, check the network between them and this node; gossip needs "
                "UDP and TCP on each "
                "node's port");
  }
  const WallTime now =
      read_rfc3339(string_or_empty(status["timestamp"])).value_or(WallTime());  // of the node
  std::vector<Finding> findings;
  for (const Value& node : nodes["nodes"].as_array()) {
    const std::string id = string_or_empty(node["node_id"]), state = string_or_empty(node["status"]);
    if (is_off_as_expected(node)) continue;
    const std::string version = string_or_empty(node["metadata"]["version"]);
    const int level = node["metadata"]["protocol_level"].get<int>(1);
    if (state == "alive") ++living;
    if (state != "alive")
      add_finding(
          findings, id, state, {},
          node["last_seen"].is_string() ? ", last seen " + cell_text(Cell::ago, node["last_seen"], now) : "");
    else if (string_or_empty(node["state"]) == "degraded")
      add_finding(findings, id, "degraded", ": " + string_or_empty(node["degraded"]));
    else if (!version.empty() && version != own_version)
      add_finding(findings, id, {}, fmt::format("version {}, this node runs {}", version, own_version));
    else if (!version.empty() && level != own_level)
      add_finding(
          findings, id, {},
          fmt::format("{} build of version {}, which has {} features (protocol level {}, this node has {})",
                      level < own_level ? "an older" : "a newer", version,
                      level < own_level ? "fewer" : "more", level, own_level));
  }
  for (const Finding& finding : findings) report_finding(finding, rows, max_names, report);
  problems += findings.size();
  if (problems == 0)
    report.ok(name, fmt::format("{} alive, all of version {}", quantity(living, "node"), own_version));
}

bool check_cluster(P2PClient& node, DoctorReport& report, std::size_t max_names) {
  const auto nodes = fetch_list(node, QueryBuilder("/cluster/nodes"), node_list),
             status = node.get("/cluster/status");
  if (!nodes || !status) return false;  // check_node has reported missing rights
  report_redis_of_node((*status)["cache"], report);
  const Value hubs = node.get("/cluster/hubs").value_or(Value());  // an older node has none
  report_tunnels(hubs, report);
  if (hubs["dial_out"] == Value(true) &&
      std::ranges::count(hubs["tunnels"].as_array(), Value(true),
                         [](const Value& row) { return row["connected"]; }) == 0)
    return true;  // it knows nothing about the other nodes
  report_members(*nodes, *status, report, max_names);
  check_quorum(node, (*nodes)["nodes"], report);
  check_problems(node, (*nodes)["nodes"],
                 read_rfc3339(string_or_empty((*status)["timestamp"])).value_or(WallTime()), max_names,
                 report);
  check_network(node, *nodes, report);
  return true;
}

}  // namespace p2p
