// POST /cluster/config: the settings of running nodes, grouped by value. Each node masks its own passwords.
#include "jobs/job_plan.hpp"
#include "jobs/node_settings.hpp"
#include "service_layer/lists/where.hpp"
#include "service_layer/node_view.hpp"

namespace p2p {
namespace {

constexpr PeerRoute read_settings_route{.verb = "GET", .pattern = "/peer/config", .scope = "admin:nodes"};

Value compared_settings(const std::vector<FanOutRow>& rows) {
  std::map<std::string, std::map<std::string, std::pair<Value, Array>>> by_key;
  Value settings = Value::array(), failed = Value::array();
  for (const FanOutRow& row : rows) {
    if (row.result["keys"].is_array())
      for (const Value& entry : row.result["keys"].as_array()) {
        auto& [shown, nodes] = by_key[text_in(entry["key"])][json::dump(entry)];
        if (nodes.empty()) shown = entry;
        nodes.emplace_back(row.node);
      }
    else
      failed.push_back(Value{{"node_id", row.node},
                             {"error", row.error && row.error->code() != Errc::not_found
                                           ? row.error->message()
                                           : "the node runs an earlier release; upgrade it first"}});
  }
  for (auto& [key, groups] : by_key)
    for (auto& [text, group] : groups) settings.push_back(group.first.set("nodes", std::move(group.second)));
  return Value{{"keys", std::move(settings)}, {"failed", std::move(failed)}};
}

void compare_settings(NodeContext& node, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Responder respond = responder(api, request, exchange);
  const Result<Value> body = read_body(api, request);
  if (!body) return respond(body);
  for (const auto& valid : {check_known_members(*body, std::array<std::string_view, 1>{"select"}),
                            node.leadership.check_may_order()})
    if (!valid) return respond(fail(valid.error()));
  auto nodes = select_job_nodes({.select = (*body)["select"]}, node.view.known_nodes());
  if (!nodes) return respond(fail(nodes.error()));
  fan_out(
      node.loop, *std::move(nodes), Peers::request_rules,
      [&node](std::size_t, const std::string& id, NodeDone reply) {
        if (id == node.facts.node_id) return reply(node.view.config());
        node.peers.request(read_settings_route, {.node = id}, std::move(reply));
      },
      [respond](const std::vector<FanOutRow>& rows) { respond(compared_settings(rows)); });
}

}  // namespace

void add_settings_comparison(NodeContext& node) {
  node.peers.handle(read_settings_route,
                    [&node](const PeerCall&, NodeDone reply) { reply(node.view.config()); });
  // clang-format off
  node.add_routes({
      {.verb = "POST", .pattern = "/cluster/config", .handler = with_where(bound(&compare_settings, node)),
       .policy = {.min_role = Role::admin, .scope = "read:cluster"},
       .doc = {.id = "compareConfig", .tag = "Cluster", .summary = "Compare the settings of nodes",
               .description = "`keys` has each distinct entry of `GET /config` once, with its `nodes`. `failed` lists the nodes that could not be read.",
               .body = R"({"type": "object", "properties": {"select": {"$ref": "#/components/schemas/Selector"}}})",
               .example = R"({"select": {"role": "coordinator"}})",
               .response = "SettingsComparison",
               .errors = {Errc::invalid_params, Errc::node_not_found}}}});
  // clang-format on
}

}  // namespace p2p
