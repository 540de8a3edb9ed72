// GET /cluster/problems: what all nodes know to be wrong with themselves, and where their versions differ.
#include "bridge/broadcast.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/cluster_page.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/status/cluster_problems.hpp"

namespace p2p {
namespace {

/// Collects the reports; deletes itself when it has responded.
class ProblemsRun final : public BroadcastListener {
 public:
  ProblemsRun(ApiContext& api, const Request& request, HttpExchange& exchange)
      : api_(api), request_(copy_request(request)), exchange_(exchange) {}

  void start(const Request& request, std::vector<std::string> nodes) {
    accounts_.resize(nodes.size());
    read_nodes(api_, request, "get_problems", Value::object(), std::move(nodes), *this);
  }

 private:
  std::string_view on_row(BroadcastRow row) override {
    accounts_[row.index] = account_of(row.node, row.outcome, row.error ? &*row.error : nullptr);
    if (row.ok()) problems_.add(row.node, row.result);
    return row.outcome;
  }

  void on_broadcast_ended() override {
    const std::unique_ptr<ProblemsRun> self(this);
    respond_json(
        api_, **request_, exchange_,
        Value{{"problems", problems_.take(api_.node.known_nodes())}, {"nodes", Value(std::move(accounts_))}});
  }

  ApiContext& api_;
  const std::shared_ptr<RequestCopy> request_;
  HttpExchange& exchange_;
  ClusterProblems problems_;
  Array accounts_;  // in the order of the nodes
};

void cluster_problems(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<NodeFilter> nodes = NodeFilter::read(*query, query->all("status"));
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  (new ProblemsRun(api, request, exchange))->start(request, nodes->choose(api.node.known_nodes()));
}

}  // namespace

std::vector<Route> problem_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/cluster/problems", .handler = &cluster_problems,
       .policy = policies::read_cluster, .query = {"node", "role", "tag", "service", "status"},
       .doc = {.id = "listClusterProblems", .tag = "Observation",
               .summary = "What is wrong on all nodes, and where their versions differ",
               .response = R"({"type": "object", "required": ["problems", "nodes"], "properties": {
                 "problems": {"type": "array", "items": {"type": "object", "required": ["kind"],
                 "properties": {"kind": {"type": "string", "enum": ["service", "folder", "audit", "config",
                 "inventory", "access", "versions"]}, "service": {"type": "string"},
                 "nodes": {"type": "array", "items": {"type": "string"}}}}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"}}})"}},
  };
  // clang-format on
}

}  // namespace p2p
