// The routes that list, add and remove hubs.
#include "hubs/hubs.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

void list_hubs(Hubs& hubs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_json(api, request, exchange, hubs.list());
}

/// Records the change under `action`, and responds when that is on disk.
void change_hub(ApiContext& api, const Request& request, HttpExchange& exchange, const char* action,
                const std::function<void(const std::string& id, const Value& body, NodeDone done)>& change) {
  const Result<Value> body = read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  const std::string id(request.path_params[0].substr(0, 64));
  if (!is_start_recorded(api, request, exchange, action, id)) return;
  AuditEvent event = make_audit_event(request, action, id);
  event.params = *body;
  change(id, *body,
         [&api, respond = responder(api, request, exchange), event = std::move(event)](Result<Value> done) {
           api.node.audit().record_outcome(event, std::move(done), respond);
         });
}

void add_hub(Hubs& hubs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  change_hub(api, request, exchange, "hub.add", std::bind_front(&Hubs::add, &hubs));
}

void remove_hub(Hubs& hubs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto options = ImpactOptions::read(api, request, exchange);
  if (!options) return;
  change_hub(api, request, exchange, "hub.remove",
             [&](const std::string& id, const Value& body, NodeDone done) {
               hubs.remove(id, body["force"] == Value(true), *options, std::move(done));
             });
}

}  // namespace

void add_hub_routes(NodeContext& node, Hubs& hubs) {
  node.peers.handle(Hubs::listening_route,
                    [&hubs](const PeerCall&, NodeDone reply) { hubs.report_listening(std::move(reply)); });
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/cluster/hubs", .handler = bound(&list_hubs, hubs), .policy = policies::read_cluster,
       .doc = {.id = "listHubs", .tag = "Cluster", .summary = "List the hubs, and this node's tunnels to them",
               .response = R"({"type": "object", "required": ["node_id", "dial_out", "hubs", "tunnels"], "properties": {
                 "node_id": {"type": "string"}, "dial_out": {"type": "boolean"},
                 "hubs": {"type": "array", "items": {"type": "object", "properties": {"node_id": {"type": "string"},
                 "address": {"type": "string"}, "port": {"type": "integer"}, "users": {"type": "boolean"},
                 "status": {"type": "string", "enum": ["running", "unreachable"]},
                 "machines": {"type": ["integer", "null"]}}}},
                 "tunnels": {"type": "array", "items": {"type": "object", "properties": {
                 "hub": {"type": ["string", "null"]}, "address": {"type": "string"},
                 "proxy": {"type": ["string", "null"]}, "connected": {"type": "boolean"},
                 "rtt_ms": {"type": ["number", "null"]}, "error": {"type": ["string", "null"]},
                 "failed_step": {"type": ["string", "null"], "description": "dns, connect, proxy, tls or tunnel."}}}}}})"}},
      {.verb = "POST", .pattern = "/admin/hubs/{id}", .handler = bound(&add_hub, hubs),
       .policy = policies::manage_nodes, .needs_writer = true,
       .doc = {.id = "addHub", .tag = "Cluster", .summary = "Make a node a hub, or change its settings",
               .body = R"({"type": "object", "required": ["address"], "properties": {
                 "address": {"type": "string", "description": "HOST:PORT, as machines that dial out reach the hub."},
                 "port": {"type": "integer", "minimum": 1, "maximum": 65535,
                 "description": "Where the hub listens. Default: the port of the address, or 8443 if that is below 1024."},
                 "users": {"type": "boolean", "default": false, "description": "Users may reach a coordinator through it."}}})",
               .example = R"({"address": "hub1.example.com:443", "port": 8443})",
               .response = R"({"type": "object", "required": ["node_id", "address", "port", "connected"], "properties": {
                 "node_id": {"type": "string"}, "address": {"type": "string"}, "port": {"type": "integer"},
                 "users": {"type": "boolean"}, "error": {"type": "string"},
                 "connected": {"type": "boolean", "description": "Whether the coordinator has a tunnel to it."},
                 "hub_loss": {"$ref": "#/components/schemas/HubLoss"},
                 "earlier_release": {"type": "array", "items": {"type": "string"}},
                 "confirmed": {"type": "integer"}, "unreachable": {"type": "array", "items": {"type": "string"}},
                 "slow": {"type": "array", "items": {"type": "string"}}}})",
               .errors = {Errc::invalid_params, Errc::node_not_found, Errc::conflict, Errc::node_unreachable,
                          Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/hubs/{id}/remove", .handler = bound(&remove_hub, hubs),
       .policy = policies::manage_nodes, .query = {"keep_available"}, .needs_writer = true,
       .doc = {.id = "removeHub", .tag = "Cluster", .summary = "Let a node stop being a hub",
               .body = R"({"type": "object", "properties": {"force": {"type": "boolean", "default": false,
                 "description": "Also if machines lose their only hub."}}})",
               .response = R"({"type": "object", "required": ["removed"], "properties": {"removed": {"type": "string"},
                 "service_losses": {"$ref": "#/components/schemas/ServiceLosses"}, "warnings": {"type": "array", "items": {"type": "string"}},
                 "hub_loss": {"$ref": "#/components/schemas/HubLoss"},
                 "confirmed": {"type": "integer"}, "unreachable": {"type": "array", "items": {"type": "string"}},
                 "slow": {"type": "array", "items": {"type": "string"}}}})",
               .errors = {Errc::not_found, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
