// The routes /peer/*: each passes a request of another node to the handler that a feature has registered with Peers.
#include "service_layer/api_context.hpp"

namespace p2p {
namespace {

void accept_peer(const Peers::Handled& handled, const PeerCall& call, ApiContext& api, const Request& request,
                 HttpExchange& exchange) {
  const Result<std::string> proof = api.settings.prove_identity(request);
  if (!proof) return respond_error(api, request, exchange, proof.error());
  std::string headers =
      "Upgrade: " + std::string(Peers::channel_protocol) + "\r\nConnection: Upgrade\r\n" + *proof;
  if (handled.route.keeps_connection) headers += keep_connection_line(request.http);
  handled.acceptor(call, [&api, &exchange, headers = std::move(headers),
                          copy = copy_request(request)](Result<RawConnectionHandler> take) {
    const Request& accepted = **copy;
    if (!take) return respond_error(api, accepted, exchange, take.error());
    record_response(api, accepted.route, 101, accepted.trace, accepted.route->pattern, accepted.started);
    exchange.upgrade(headers, *std::move(take));
  });
}

void serve_peer(const Peers::Handled& handled, ApiContext& api, const Request& request,
                HttpExchange& exchange) {
  Result<Value> body = read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  const PeerCall call{.from = *request.caller,
                      .body = *std::move(body),
                      .path_params = request.path_params,
                      .address = *request.http.client,
                      .serial = request.http.tls == nullptr ? std::string_view() : request.http.tls->serial,
                      .event = make_audit_event(request, {}, {}),
                      .is_relayed = request.http.relayed != Relayed::no};
  if (handled.acceptor) return accept_peer(handled, call, api, request, exchange);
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
    policy.admits_guests = handled.route.accepts_returning && handled.route.scope.empty();
    policy.accepts_removed_coordinator = handled.route.accepts_removed_coordinator;
    routes.push_back({.verb = handled.route.verb,
                      .pattern = handled.route.pattern,
                      .handler = std::bind_front(&serve_peer, handled),
                      .policy = policy,
                      .max_bytes_from_nodes = handled.route.max_request});
  }
  return routes;
}

}  // namespace p2p
