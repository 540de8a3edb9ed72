// P2PServiceLayer: the HTTP API. It checks each request in a fixed order (host, route, verb, token, role,
// media type, size) and calls the handler of its route. It also words the errors for requests that are
// refused before they are complete.
//
// A node with several loops has one on each; on side loops it is used through SideLoopHandler.
//
// Threads:  its own loop.
// Lifetime: what is passed in outlives it; it outlives the server.
#pragma once

#include <string>

#include "base/secrets/random.hpp"
#include "service_layer/api_context.hpp"

namespace p2p {

class KeyClaims;

class P2PServiceLayer final : public HttpHandler {
 public:
  P2PServiceLayer(ApiSettings settings, RPCMethods& rpc, CallRunner& runner, Authenticator& authenticator,
                  NodeView& node, Log& log, const Clock& clock, Random& random);

  /// The headers of every response: for HttpServer.
  [[nodiscard]] static std::string constant_headers();

  /// For new requests.
  void set_limits(const json::Limits& json, std::size_t body);
  /// On the main loop, before the first request. Null, as in local mode: idempotency keys stay with this node.
  void use_key_claims(KeyClaims* claims) noexcept { key_claims_ = claims; }

  void on_request(const HttpRequest& request, HttpExchange& exchange) override;
  [[nodiscard]] std::size_t body_limit(const HttpRequest& head) override;
  [[nodiscard]] std::string error_body(const Error& error, std::string& headers) override;

  /// Responds with `error` without looking at the request.
  void reject(const HttpRequest& request, HttpExchange& exchange, const Error& error);

  [[nodiscard]] const RouteTable& routes() const noexcept { return routes_; }
  [[nodiscard]] std::uint64_t calls_refused_at_limit() const noexcept {
    return api_.rpc.refused_over_limit();
  }
  [[nodiscard]] const LimitHits& limit_hits() const noexcept { return api_.limit_hits; }
  [[nodiscard]] const Broadcasts& broadcasts() const noexcept { return *api_.broadcasts; }
  [[nodiscard]] const FollowedStreams& streams() const noexcept { return api_.streams; }

 private:
  [[nodiscard]] bool respond_preflight(const Request& request, HttpExchange& exchange);
  bool respond_options(const Request& request, HttpExchange& exchange);
  [[nodiscard]] bool is_allowed_host(const Request& request);
  [[nodiscard]] bool find_route(Request& request, HttpExchange& exchange);
  /// Refuses tokens in the URL on every route: URLs end up in the logs of proxies.
  [[nodiscard]] bool query_is_safe(const Request& request, HttpExchange& exchange);
  [[nodiscard]] bool authorize(Request& request, HttpExchange& exchange);
  [[nodiscard]] bool body_is_readable(const Request& request, HttpExchange& exchange);
  [[nodiscard]] Result<CallerPtr> authenticate(const Request& request);

  ApiContext api_;
  RouteTable routes_;
  TraceIds trace_ids_;
  KeyClaims* key_claims_ = nullptr;
  std::string last_allowed_host_;  // the last Host header that was accepted: saves the check next time
};

}  // namespace p2p
