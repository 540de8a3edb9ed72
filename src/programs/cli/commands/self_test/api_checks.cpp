// Groups start and api: every node responds, and authentication and errors work.
#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/commands/self_test/checks.hpp"
#include "client/response_error.hpp"

namespace p2p {
namespace {

std::vector<SelfTestNode*> all_of(SelfTestCluster& cluster) {
  return {cluster.coordinator.get(), cluster.first_worker.get(), cluster.second_worker.get()};
}

Result<void> health(SelfTestCluster& cluster) {
  for (SelfTestNode* node : all_of(cluster)) {
    const Result<Value> response = node->client().get("/health", true);
    if (!response) return fail(response.error());
    if ((*response)["status"] != Value("healthy") || (*response)["node_id"] != Value(node->id()))
      return expect(false, json::dump(*response));
  }
  return {};
}

Result<void> readiness(SelfTestCluster& cluster) {
  return cluster.environment->wait_until([&]() -> std::string {
    for (SelfTestNode* node : all_of(cluster)) {
      const Result<ClientResponse> response =
          node->client().send({.target = "/readyz", .without_token = true});
      if (!response) return response.error().message();
      if (response->status != 200) return node->id() + ": " + response->body;
    }
    return {};
  });
}

Result<void> nodes_joined(SelfTestCluster& cluster) { return cluster.wait_until_joined(); }

Result<void> roles_counted(SelfTestCluster& cluster) {
  const Result<Value> status = cluster.first_worker->client().get("/cluster/status");
  if (!status) return fail(status.error());
  return expect((*status)["coordinators"] == Value(1) && (*status)["workers"] == Value(2),
                json::dump(*status));
}

// ---- authentication

Result<Value> ping_with(SelfTestNode& node, const std::string& headers) {
  const Result<ClientResponse> response = node.client().send({.method = "POST",
                                                              .target = "/rpc/system/ping",
                                                              .headers = headers,
                                                              .body = "{}",
                                                              .without_token = true});
  if (!response) return fail(response.error());
  if (response->status == 401 && response->field("www-authenticate").empty())
    return fail(Errc::internal, "401 without WWW-Authenticate");
  return parse_response(*response, node.address());
}

Result<std::string> token_line(SelfTestNode& node, const char* role) {
  const Result<Value> token = node.client().issue_token(Value{{"node_id", "test"}, {"role", role}});
  if (!token) return fail(token.error());
  return "Authorization: Bearer " + (*token)["access_token"].as_string() + "\r\n";
}

Result<void> no_token(SelfTestCluster& cluster) {
  return expect_error(Errc::unauthenticated, ping_with(*cluster.coordinator, ""));
}

Result<void> bad_token(SelfTestCluster& cluster) {
  return expect_error(Errc::unauthenticated,
                      ping_with(*cluster.coordinator, "Authorization: Bearer a.b.c\r\n"));
}

Result<void> token_valid_on_other_node(SelfTestCluster& cluster) {
  const Result<std::string> token = token_line(*cluster.coordinator, "viewer");
  if (!token) return fail(token.error());
  const Result<Value> result = ping_with(*cluster.second_worker, *token);
  return result ? Result<void>() : fail(result.error());
}

Result<void> viewer_restricted(SelfTestCluster& cluster) {
  const Result<std::string> token = token_line(*cluster.coordinator, "viewer");
  if (!token) return fail(token.error());
  const Result<ClientResponse> response =
      cluster.coordinator->client().send({.method = "POST",
                                          .target = "/rpc/system/execute_command",
                                          .headers = *token,
                                          .body = R"({"params":{"command":"true"}})",
                                          .without_token = true});
  if (!response) return fail(response.error());
  return expect_error(Errc::forbidden, parse_response(*response, cluster.coordinator->address()));
}

// ---- methods

Result<Value> rpc(SelfTestCluster& cluster, const std::string& path, Value params) {
  return cluster.coordinator->client().post("/rpc/" + path, Value{{"params", std::move(params)}});
}

Result<void> unknown_method(SelfTestCluster& cluster) {
  return expect_error(Errc::method_not_found, rpc(cluster, "system/pingg", Value::object()));
}

Result<void> cleanup_not_callable(SelfTestCluster& cluster) {
  return expect_error(Errc::method_not_found, rpc(cluster, "system/cleanup", Value::object()));
}

Result<void> wrong_parameter(SelfTestCluster& cluster) {
  const Result<Value> result = rpc(cluster, "system/get_process_info", Value{{"pid", "none"}});
  if (auto refused = expect_error(Errc::invalid_params, result); !refused) return refused;
  const std::string text = result.error().message() + json::dump(result.error().detail());
  return expect(text.contains("pid"), text);
}

Result<void> services_listed(SelfTestCluster& cluster) {
  const Result<Value> services = cluster.first_worker->client().get("/services");
  if (!services) return fail(services.error());
  const Value& rows = (*services)["services"];
  return expect(rows.size() == 1 && rows[0]["name"] == Value("system") && rows[0]["nodes"].size() == 3,
                json::dump(*services));
}

Result<void> batch(SelfTestCluster& cluster) {
  const Result<Value> response = cluster.coordinator->client().post(
      "/rpc", Value::array({Value{{"jsonrpc", "2.0"}, {"method", "system.ping"}, {"id", 1}},
                            Value{{"jsonrpc", "2.0"}, {"method", "system.nope"}, {"id", 2}}}));
  if (!response) return fail(response.error());
  return expect(
      response->size() == 2 && !(*response)[0]["result"].is_null() && !(*response)[1]["error"].is_null(),
      json::dump(*response));
}

}  // namespace

std::vector<SelfTestCheck> api_checks() {
  return {{"start", "every node reports that it is healthy", &health},
          {"start", "every node is ready", &readiness},
          {"start", "every node knows all three nodes and their methods", &nodes_joined},
          {"start", "one coordinator and two workers are counted", &roles_counted},
          {"api", "a call without a token is rejected", &no_token},
          {"api", "an invalid token is rejected", &bad_token},
          {"api", "a token of one node is valid on another", &token_valid_on_other_node},
          {"api", "a viewer may not run commands", &viewer_restricted},
          {"api", "calling an unknown method is an error", &unknown_method},
          {"api", "cleanup() of a service cannot be called", &cleanup_not_callable},
          {"api", "the error for an invalid parameter names it", &wrong_parameter},
          {"api", "a worker lists the services of all nodes", &services_listed},
          {"api", "a JSON-RPC batch has a response for each call", &batch}};
}

}  // namespace p2p
