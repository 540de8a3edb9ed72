// Group broadcast: every selected node has a row in the response, whatever its outcome.
#include "base/json/json.hpp"
#include "cli/commands/self_test/checks.hpp"
#include "client/response_error.hpp"

namespace p2p {
namespace {

Result<void> includes_self(SelfTestCluster& cluster) {
  const Result<Value> response = broadcast_ping(*cluster.coordinator, Value{{"include_self", true}});
  if (!response) return fail(response.error());
  return expect((*response)["success_count"] == Value(3) && (*response)["results"].size() == 3,
                json::dump(*response));
}

Result<void> excludes_self(SelfTestCluster& cluster) {
  const Result<Value> response = broadcast_ping(*cluster.coordinator, Value::object());
  if (!response) return fail(response.error());
  const bool is_ok = (*response)["success_count"] == Value(2) &&
                     (*response)["self_excluded"] == Value(true) &&
                     outcome_of(*response, cluster.coordinator->id()) == "no row";
  return expect(is_ok, json::dump(*response));
}

Result<void> unknown_node_row(SelfTestCluster& cluster) {
  const Value nodes = Value::array({cluster.first_worker->id(), "nobody"});
  const Result<Value> response = broadcast_ping(*cluster.coordinator, Value{{"select", {{"nodes", nodes}}}});
  if (!response) return fail(response.error());
  return expect(outcome_of(*response, cluster.first_worker->id()) == "ok" &&
                    outcome_of(*response, "nobody") == "unreachable",
                json::dump(*response));
}

Result<void> streamed(SelfTestCluster& cluster) {
  std::size_t rows = 0;
  bool begun = false, summed = false;
  const Result<ClientResponse> response =
      cluster.coordinator->client().stream({.method = "POST",
                                            .target = "/admin/broadcast",
                                            .headers = "Accept: application/x-ndjson\r\n",
                                            .body = R"({"method":"system/ping"})"},
                                           "application/x-ndjson", [&](std::string_view line) {
                                             const Result<Value> piece = parse_response_body(line);
                                             if (!piece) return false;
                                             begun = begun || piece->find("start") != nullptr;
                                             summed = summed || piece->find("summary") != nullptr;
                                             if ((*piece)["outcome"] == Value("ok")) ++rows;
                                             return true;
                                           });
  if (!response) return fail(response.error());
  return expect(begun && summed && rows == 2,
                std::to_string(rows) + " rows, status " + std::to_string(response->status));
}

}  // namespace

std::vector<SelfTestCheck> broadcast_checks() {
  return {{"broadcast", "with include_self, all three nodes respond", &includes_self},
          {"broadcast", "by default, the node that broadcasts is left out", &excludes_self},
          {"broadcast", "an unknown node is listed in the results too", &unknown_node_row},
          {"broadcast", "results arrive as the nodes respond", &streamed}};
}

}  // namespace p2p
