// The routes that list, add and remove hubs.
#include "hubs/hubs.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {
namespace {

void list_hubs(Hubs& hubs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_json(api, request, exchange, hubs.list());
}

std::string hub_in_path(const ChangeCall& call) { return call.path_param().substr(0, 64); }

/// In local mode no body would do, so that error comes first.
Route only_in_network_mode(const Hubs& hubs, Route route) {
  route.handler = [&hubs, handler = std::move(route.handler)](ApiContext& api, const Request& request,
                                                              HttpExchange& exchange) {
    if (auto possible = hubs.check_network_mode(); !possible)
      return respond_error(api, request, exchange, possible.error());
    handler(api, request, exchange);
  };
  return route;
}

template <class In, class Out>
auto recording_hub(const RouteChange<In, Out>& change, const Preview& preview) {
  return [change, preview](const Result<Out>& result) {
    if (result) result->differences.record_in(change.call().event.params);
    finishing(change, preview)(result);
  };
}

void add_hub(Hubs& hubs, const RouteChange<AddHubRequest, AddedHub>& change) {
  change.call().event.params = to_request(change.body());
  const Preview preview = preview_of(change.call());
  const Acceptance accepted = ImpactOptions::of(change.call()).accept;
  record_acceptance(accepted, change.call().event);
  hubs.add(hub_in_path(change.call()), change.body(), accepted, preview, recording_hub(change, preview));
}

void remove_hub(Hubs& hubs, const RouteChange<RemoveHubRequest, RemovedHub>& change) {
  change.call().event.params = to_request(change.body());
  const Preview preview = preview_of(change.call());
  ImpactOptions options = ImpactOptions::of(change.call());
  if (change.body().is_forced) options.accept.add(Risk::Kind::cluster);
  record_acceptance(options.accept, change.call().event);
  hubs.remove(hub_in_path(change.call()), options, preview, recording_hub(change, preview));
}

}  // namespace

void add_hub_routes(HubsContext& node, Hubs& hubs) {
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
      only_in_network_mode(hubs, change_route<AddHubRequest, AddedHub>(
          {.verb = "POST", .pattern = "/admin/hubs/{id}", .policy = policies::manage_nodes,
           .query = {"dry_run", "accept"}, .needs_writer = true,
           .doc = {.id = "addHub", .tag = "Cluster", .summary = "Make a node a hub, or change its settings",
                   .example = R"({"address": "hub1.example.com:443", "port": 8443})",
                   .errors = {Errc::node_not_found, Errc::conflict, Errc::node_unreachable, Errc::unavailable}}},
          "hub.add", std::bind_front(&add_hub, std::ref(hubs)),
          [](const AddHubRequest&, ChangeCall& call) { return ImpactOptions::prepare(call); })),
      change_route<RemoveHubRequest, RemovedHub>(
          {.verb = "POST", .pattern = "/admin/hubs/{id}/remove", .policy = policies::manage_nodes,
           .query = {"dry_run", "accept", "keep_available"}, .needs_writer = true,
           .doc = {.id = "removeHub", .tag = "Cluster", .summary = "Let a node stop being a hub",
                   .errors = {Errc::not_found, Errc::conflict, Errc::unavailable}}},
          "hub.remove", std::bind_front(&remove_hub, std::ref(hubs)),
          [](const RemoveHubRequest&, ChangeCall& call) { return ImpactOptions::prepare(call); }),
  });
  // clang-format on
}

}  // namespace p2p
