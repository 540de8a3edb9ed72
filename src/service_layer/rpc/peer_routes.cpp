// The routes /peer/*: each passes a request of another node to the handler that a feature has registered with Peers.
#include "service_layer/api_context.hpp"

namespace p2p {
namespace {

void serve_peer(const Peers::Handled& handled, ApiContext& api, const Request& request,
                HttpExchange& exchange) {
  Result<Value> body = read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  const PeerCall call{.from = *request.caller,
                      .body = *std::move(body),
                      .path_params = request.path_params,
                      .address = *request.http.client,
                      .serial = request.http.tls == nullptr ? std::string_view() : request.http.tls->serial,
                      .event = make_audit_event(request, {}, {})};
  const std::string_view type = handled.route.content_type;
  if (type.empty()) return handled.handler(call, responder(api, request, exchange));
  handled.handler(call, [&api, &exchange, type, copy = copy_request(request)](const Result<Value>& text) {
    text ? respond_text(api, **copy, exchange, text->as_string(), type)
         : respond_error(api, **copy, exchange, text.error());
  });
}

}  // namespace

std::vector<Route> peer_routes(const Peers& peers) {
  std::vector<Route> routes;
  for (const Peers::Handled& handled : peers.handlers()) {
    RoutePolicy policy = policies::peer;
    policy.scope = handled.route.scope;
    policy.accepts_returning = handled.route.accepts_returning;
    routes.push_back({.verb = handled.route.verb,
                      .pattern = handled.route.pattern,
                      .handler = std::bind_front(&serve_peer, handled),
                      .policy = policy,
                      .max_bytes_from_nodes = handled.route.max_request});
  }
  return routes;
}

}  // namespace p2p
