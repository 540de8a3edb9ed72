// GET /cluster/problems: what all nodes know to be wrong with themselves, and where their versions differ.
#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/lists/read_nodes.hpp"
#include "service_layer/status/cluster_problems.hpp"

namespace p2p {
namespace {

void cluster_problems(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<NodeFilter> nodes = NodeFilter::read(*query, query->all("status"));
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  const auto problems = std::make_shared<ClusterProblems>();
  read_nodes(
      api, request, "get_problems", Value::object(), nodes->choose(api.node.known_nodes()),
      [problems](const FanOutRow& row) {
        if (row.ok()) problems->add(row.node, row.result);
      },
      [&api, problems, respond = responder(api, request, exchange)](Array accounts) {
        respond(Value{{"problems", problems->take(api.node.known_nodes())},
                      {"nodes", Value(std::move(accounts))}});
      });
}

}  // namespace

std::vector<Route> problem_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/cluster/problems", .handler = &cluster_problems,
       .policy = policies::read_cluster, .query = {"node", "role", "tag", "service", "status"},
       .doc = {.id = "listClusterProblems", .tag = "Observation",
               .summary = "List problems and version differences across all nodes",
               .response = R"({"type": "object", "required": ["problems", "nodes"], "properties": {
                 "problems": {"type": "array", "items": {"type": "object", "required": ["kind"],
                 "properties": {"kind": {"type": "string", "enum": ["service", "folder", "audit", "config", "hubs", "network",
                 "inventory", "access", "versions", "disk", "unit", "facts", "history", "coordinators"]},
                 "service": {"type": "string"},
                 "nodes": {"type": "array", "items": {"type": "string"}}}}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"}}})"}},
  };
  // clang-format on
}

}  // namespace p2p
