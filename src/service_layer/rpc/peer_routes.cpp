// GET /peer: opens the connection on which two nodes call each other (docs/protocol/peer-rpc.md). The client
// has signed the request, and the response proves this node's identity: calls will carry users' names and
// parameters.
//
// GET /peer/reachability: whether this node reaches the one that asks.
#include "auth/bearer.hpp"
#include "net/http_head.hpp"
#include "service_layer/api_context.hpp"

namespace p2p {
namespace {

constexpr std::string_view protocol = "p2p-rpc/1";

/// The header that proves this node's identity; with TLS its certificate has done that.
Result<std::string> proof_header(ApiContext& api, const Request& request) {
  if (request.http.tls != nullptr) return std::string();
  const Result<std::string_view> token = bearer_token(request.headers.authorization);
  if (!token) return fail(token.error());
  const Result<std::string> proof = api.node.make_identity_proof(request.caller->subject, *token);
  if (!proof) return proof;
  return "X-P2P-Proof: " + *proof + "\r\n";
}

void open_link(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (!same_ignoring_case(request.http.header("upgrade"), protocol)) {
    exchange.set_extra_headers("Upgrade: p2p-rpc/1\r\nConnection: Upgrade\r\n");
    return respond_error(
        api, request, exchange,
        Error(Errc::upgrade_required, "this path is for connections between nodes: send Upgrade: p2p-rpc/1"));
  }
  const std::string& peer = request.caller->subject;
  const Result<std::string> proof = proof_header(api, request);
  if (!proof) return respond_error(api, request, exchange, proof.error());
  record_response(api, request.route, 101, request.trace, "GET /peer", request.started);
  exchange.upgrade(
      "Upgrade: p2p-rpc/1\r\nConnection: Upgrade\r\n" + *proof,
      [&api, peer](RawConnection connection) { api.node.accept_link(peer, std::move(connection)); });
}

void probe_peer(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_reachability(api, request, exchange, request.caller->subject);
}

}  // namespace

void respond_reachability(ApiContext& api, const Request& request, HttpExchange& exchange,
                          std::string_view node_id) {
  api.node.check_reachability(
      node_id, [&api, &exchange, request_copy = copy_request(request)](const Result<Value>& found) {
        if (found) return respond_json(api, **request_copy, exchange, *found);
        respond_error(api, **request_copy, exchange, found.error());
      });
}

std::vector<Route> peer_routes() {
  return {{.verb = "GET", .pattern = "/peer", .handler = &open_link, .policy = policies::peer},
          {.verb = "GET", .pattern = "/peer/reachability", .handler = &probe_peer, .policy = policies::peer}};
}

}  // namespace p2p
