// POST /cluster/config: the settings of running nodes, grouped by value. Each node masks its own passwords.
#include <array>
#include <map>
#include <optional>

#include "base/json/json.hpp"
#include "fleet/fan_out.hpp"
#include "model/documents/known_members.hpp"
#include "model/value_text.hpp"
#include "service_layer/lists/selection.hpp"
#include "service_layer/lists/where.hpp"
#include "service_layer/node_view.hpp"
#include "settings/node_settings.hpp"

namespace p2p {
namespace {

constexpr PeerRoute read_settings_route{.verb = "GET", .pattern = "/peer/config", .scope = "admin:nodes"};

/// Adds the values of `config set`, and the nodes that have responded without them.
void add_stored_settings(const std::vector<FanOutRow>& rows, Value& response) {
  std::map<std::pair<std::string, std::optional<std::string>>, Array> groups;
  Value stored = Value::array(), unknown = Value::array();
  for (const FanOutRow& row : rows) {
    if (!row.result["keys"].is_array()) continue;
    if (!row.result["stored"].is_object()) {
      unknown.push_back(Value{{"node_id", row.node}, {"error", string_or_empty(row.result["stored_error"])}});
      continue;
    }
    for (const auto& [key, text] : row.result["stored"].as_object())
      groups[{key, text.is_string() ? std::optional(text.as_string()) : std::nullopt}].emplace_back(row.node);
  }
  for (auto& [setting, nodes] : groups)
    stored.push_back(Value{{"key", setting.first},
                           {"value", setting.second ? Value(*setting.second) : Value()},
                           {"nodes", std::move(nodes)}});
  response.set("stored", std::move(stored)).set("stored_unknown", std::move(unknown));
}

Value compared_settings(const std::vector<FanOutRow>& rows) {
  std::map<std::string, std::map<std::string, std::pair<Value, Array>>> by_key;
  Value settings = Value::array(), failed = Value::array();
  for (const FanOutRow& row : rows) {
    if (row.result["keys"].is_array())
      for (const Value& entry : row.result["keys"].as_array()) {
        auto& [shown, nodes] = by_key[string_or_empty(entry["key"])][json::dump(entry)];
        if (nodes.empty()) shown = entry;
        nodes.emplace_back(row.node);
      }
    else
      failed.push_back(Value{{"node_id", row.node},
                             {"error", row.error ? row.error->message() : "its response has no settings"}});
  }
  for (auto& [key, groups] : by_key)
    for (auto& [text, group] : groups) settings.push_back(group.first.set("nodes", std::move(group.second)));
  Value response{{"keys", std::move(settings)}, {"failed", std::move(failed)}};
  add_stored_settings(rows, response);
  return response;
}

void compare_settings(NodeContext& node, const std::function<void(NodeDone)>& read_own, ApiContext& api,
                      const Request& request, HttpExchange& exchange) {
  const Responder respond = responder(api, request, exchange);
  const Result<Value> body = read_body(api, request);
  if (!body) return respond(body);
  for (const auto& valid :
       {check_known_members(*body, std::array<std::string_view, 1>{"select"}),
        node.leadership.check_may_order(), check_select_of_question(*body, node.view.known_nodes())})
    if (!valid) return respond(fail(valid.error()));
  auto nodes = selected_node_ids((*body)["select"], node.view.known_nodes());
  if (!nodes) return respond(fail(nodes.error()));
  fan_out(
      node.loop, *std::move(nodes), Peers::request_rules,
      [&node, read_own](std::size_t, const std::string& id, NodeDone reply) {
        if (id == node.facts.node_id) return read_own(std::move(reply));
        node.peers.request(read_settings_route, {.node = id}, std::move(reply));
      },
      [respond](const std::vector<FanOutRow>& rows) { respond(compared_settings(rows)); });
}

}  // namespace

void add_settings_comparison(NodeContext& node, const std::function<void(NodeDone)>& read_own) {
  node.peers.handle(read_settings_route,
                    [read_own](const PeerCall&, NodeDone reply) { read_own(std::move(reply)); });
  const auto compare = [&node, read_own](ApiContext& api, const Request& request, HttpExchange& exchange) {
    compare_settings(node, read_own, api, request, exchange);
  };
  // clang-format off
  node.add_routes({
      {.verb = "POST", .pattern = "/cluster/config", .handler = with_where(compare),
       .policy = policies::reviewable({.min_role = Role::admin, .scope = "read:cluster"}),
       .doc = {.id = "compareConfig", .tag = "Cluster", .summary = "Compare the settings of nodes",
               .description = "`keys` has each distinct entry of `GET /config` once, with its `nodes`. `failed` lists the nodes that could not be read. `stored` has the values of `config set`, also those that are overridden or wait for a restart.",
               .body = R"({"type": "object", "properties": {"select": {"$ref": "#/components/schemas/Selector"}}})",
               .example = R"({"select": {"role": "coordinator"}})",
               .response = "SettingsComparison",
               .errors = {Errc::invalid_params, Errc::node_not_found}}}});
  // clang-format on
}

}  // namespace p2p
