// GET /cluster/problems: what all nodes know to be wrong with themselves, and where their versions differ.
#include "service_layer/status/problem_routes.hpp"

#include <algorithm>
#include <set>

#include "service_layer/api_context.hpp"
#include "service_layer/lists/read_nodes.hpp"
#include "service_layer/status/cluster_problems.hpp"
#include "service_layer/status/problem_list.hpp"

namespace p2p {
namespace {

void cluster_problems(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<NodeFilter> nodes = NodeFilter::read(*query, query->all("status"));
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  read_problems(api.node, api.clock, cluster_read_origin(request, "get_problems"), *nodes,
                responder(api, request, exchange));
}

/// With a filter, a problem of some nodes is listed only if one of them was asked.
void keep_problems_of(const std::vector<std::string>& asked, Value& summary) {
  const std::set<std::string> ids(asked.begin(), asked.end());
  std::erase_if(summary.make_array(), [&](const Value& row) {
    return row["nodes"].size() > 0 && std::ranges::none_of(row["nodes"].as_array(), [&](const Value& id) {
             return ids.contains(id.as_string());
           });
  });
}

}  // namespace

void read_problems(NodeView& node, const Clock& clock, BroadcastOrigin origin, const NodeFilter& filter,
                   std::function<void(Value document)> done) {
  const auto problems = std::make_shared<ClusterProblems>();
  const std::vector<std::string> asked = filter.choose(node.known_nodes());
  const auto add = [problems](const FanOutRow& row) {
    if (row.ok()) problems->add(row.node, row.result);
  };
  auto finish = [&node, &clock, problems, asked, is_whole = filter.selector().empty(),
                 done = std::move(done)](Array accounts) {
    Value status = node.problem_context();
    if (is_whole) problems->expect_running(status["expected"], status["nodes"]);
    Value document{{"problems", problems->take(status["nodes"])},
                   {"warnings", problems->take_warnings()},
                   {"nodes", Value(std::move(accounts))}};
    Value summary = problem_summary(status.set("cluster_problems", document), clock.wall());
    if (!is_whole) keep_problems_of(asked, summary);
    done(std::move(document.set("summary", std::move(summary))));
  };
  read_nodes(node.peers(), std::move(origin), "get_problems", Value::object(), asked, add, std::move(finish));
}

std::vector<Route> problem_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/cluster/problems", .handler = &cluster_problems,
       .policy = policies::read_cluster, .query = {"node", "role", "tag", "service", "status"},
       .doc = {.id = "listClusterProblems", .tag = "Observation",
               .summary = "List problems and version differences across all nodes",
               .response = R"({"type": "object", "required": ["problems", "nodes"], "properties": {
                 "problems": {"type": "array", "items": {"type": "object", "required": ["kind"],
                 "properties": {"kind": {"type": "string", "enum": ["service", "folder", "audit", "space", "config", "hubs", "network",
                 "inventory", "access", "versions", "disk", "unit", "facts", "history", "coordinators", "health", "timer",
                 "restarts", "store", "deployment", "inodes", "package", "variable", "runbook", "schedule",
                 "scheduled_run", "stalled_disk", "notify", "superseded"]},
                 "service": {"type": "string"},
                 "nodes": {"type": "array", "items": {"type": "string"}}}}},
                 "warnings": {"type": "array", "items": {"type": "object"}},
                 "summary": {"type": "array", "items": {"type": "object",
                 "required": ["severity", "kind", "text", "hint", "nodes"],
                 "properties": {"severity": {"type": "string", "enum": ["problem", "warning"]}, "kind": {"type": "string"},
                 "text": {"type": "string"}, "short_text": {"type": "string"}, "hint": {"type": "string"},
                 "subject": {"type": "string"},
                 "service": {"type": "string"}, "nodes": {"type": "array", "items": {"type": "string"}}}}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"}}})"}},
  };
  // clang-format on
}

}  // namespace p2p
