// GET /cluster/problems: what all nodes know to be wrong with themselves, and where their versions differ.
#include "service_layer/status/problem_routes.hpp"

#include <algorithm>
#include <set>

#include "service_layer/api_context.hpp"
#include "service_layer/lists/read_nodes.hpp"
#include "service_layer/status/cluster_problems.hpp"
#include "service_layer/status/planned_work.hpp"
#include "service_layer/status/problem_advice.hpp"
#include "service_layer/status/problem_fixes.hpp"
#include "service_layer/status/problem_list.hpp"

namespace p2p {
namespace {

void cluster_problems(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<NodeFilter> nodes = NodeFilter::read(*query, query->all("status"));
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  read_problems(
      api.node, api.clock, cluster_read_origin(request, "get_problems"), *nodes,
      [respond = responder(api, request, exchange)](const ProblemList& list) { respond(to_response(list)); });
}

/// With a filter, a problem of some nodes is listed only if one of them was asked.
void keep_problems_of(const std::vector<std::string>& asked, std::vector<Problem>& summary) {
  const std::set<std::string> ids(asked.begin(), asked.end());
  std::erase_if(summary, [&](const Problem& row) {
    return !row.nodes.empty() &&
           std::ranges::none_of(row.nodes, [&](const std::string& id) { return ids.contains(id); });
  });
}

}  // namespace

void read_problems(NodeView& node, const Clock& clock, BroadcastOrigin origin, const NodeFilter& filter,
                   std::function<void(ProblemList list)> done) {
  const auto problems = std::make_shared<ClusterProblems>();
  const std::vector<std::string> asked = filter.choose(node.known_nodes());
  const auto add = [problems](const FanOutRow& row) {
    if (row.ok()) problems->add(row.node, ProblemReport::read(row.result));
  };
  auto finish = [&node, &clock, problems, asked, is_whole = filter.selector().empty(),
                 done = std::move(done)](Array accounts) {
    const Value status = node.problem_context();
    if (is_whole) problems->expect_running(status["expected"], status["nodes"]);
    ProblemList list = problems->take(status["nodes"]);
    const bool can_advance = status["cluster"]["network_health"]["coordinator_available"] != Value(false);
    if (can_advance) drop_planned_work(list, status["deployments"]);
    list.nodes = std::move(accounts);
    list.summary = problem_summary(status, list, clock.wall());
    if (can_advance) drop_planned_start(list, status["deployments"]);
    add_problem_advice(list, status["mutes"]);
    add_problem_fixes(list, status["deployments"]);
    if (!is_whole) keep_problems_of(asked, list.summary);
    done(std::move(list));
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
               .response_type = &ProblemList::document, .other_types = {&ReportedFailure::document}}},
  };
  // clang-format on
}

}  // namespace p2p
