#include "service_layer/p2p_service_layer.hpp"

#include <p2p/detail/nearest.hpp>

#include "auth/bearer.hpp"
#include "auth/host_check.hpp"
#include "model/error_table.hpp"
#include "model/may_have_run.hpp"
#include "model/rights.hpp"
#include "service_layer/http/dry_run_guard.hpp"
#include "service_layer/http/keyed_request.hpp"
#include "service_layer/http/request_rate.hpp"
#include "service_layer/http/writer_forwarding.hpp"
#include "service_layer/lists/where.hpp"
#include "service_layer/problem.hpp"

namespace p2p {

std::vector<Route> all_routes(std::span<const Route> additional) {
  std::vector<Route> all = rpc_routes();  // first, since they are used most
  for (const auto& more : {json_rpc_routes(), status_routes(), catalogue_routes(), broadcast_routes(),
                           cache_routes(), page_routes(), openapi_routes(), mcp_routes(), problem_routes()})
    all.insert(all.end(), more.begin(), more.end());
  all.insert(all.end(), additional.begin(), additional.end());
  all = with_selectors(std::move(all));
  for (Route& route : all) {
    if (route.needs_writer) route.handler = on_the_writer(std::move(route.handler));
    guard_dry_runs(route);
  }
  return all;
}

namespace {

bool is_json(std::string_view content_type) {
  const std::string_view type = content_type.substr(0, content_type.find(';'));
  const auto end = type.find_last_not_of(" \t");
  return end != type.npos && same_ignoring_case(type.substr(0, end + 1), "application/json");
}

std::string allowed_verbs(const RouteMatch& match) {
  std::string allow;
  for (const std::string_view verb : match.other_verbs)
    allow += (allow.empty() ? "" : ", ") + std::string(verb) + (verb == "GET" ? ", HEAD" : "");
  return allow;
}

/// Outside the routes for nodes, this includes a member that shows no certificate, or has joined with --no-calls.
bool is_guest(const ApiContext& api, const HttpRequest& http) {
  if (http.relayed != Relayed::member || http.path.starts_with("/peer"))
    return http.relayed == Relayed::guest;
  if (http.tls == nullptr) return true;
  const auto member = api.settings.identify_peer(*http.tls, {});
  return !member || !(*member)->has_scope("read:cluster");
}

bool admits_guests(const RouteMatch& match) {
  return match.route != nullptr && match.route->policy.admits_guests;
}

Error unknown_path(std::string_view path, const RouteTable& routes) {
  std::vector<std::string_view> known;
  for (const Route& route : routes.all()) known.push_back(route.pattern);
  Error error(Errc::not_found, "unknown path " + std::string(path.substr(0, 128)));
  if (const std::string close = nearest(path, known); !close.empty())
    error.with("hint", "did you mean " + close + "?");
  return error;
}

}  // namespace

P2PServiceLayer::P2PServiceLayer(ApiSettings settings, RPCMethods& rpc, CallRunner& runner,
                                 Authenticator& authenticator, NodeView& node, Log& log, const Clock& clock,
                                 Random& random)
    : api_(std::move(settings), rpc, runner, authenticator, node, log, clock),
      routes_(all_routes(api_.settings.routes)),
      trace_ids_({random.next(), random.next()}) {
  api_.routes = routes_.all();
}

std::string P2PServiceLayer::constant_headers() {
  return "X-P2P-Api: 1\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
         "Referrer-Policy: no-referrer\r\n";
}

void P2PServiceLayer::set_limits(const json::Limits& json, std::size_t body) {
  api_.settings.json = json;
  api_.settings.body_limit = body;
}

void P2PServiceLayer::on_request(const HttpRequest& http, HttpExchange& exchange) {
  Request request{.http = http, .headers = RequestHeaders::read(http.fields)};
  const auto parent =
      request.headers.traceparent.empty() ? std::nullopt : read_traceparent(request.headers.traceparent);
  request.trace = parent ? parent->trace : trace_ids_.next();
  request.parent = parent ? parent->span : 0;
  request.span = trace_ids_.next_span();
  request.trace_flags = api_.settings.trace_sampler.samples(
      request.trace[1], parent ? std::optional(parent->is_sampled()) : std::nullopt);
  if (parent) request.trace_flags |= parent->flags & random_trace_flag;
  if (parent && !request.headers.tracestate.empty()) request.trace_state = read_tracestate(http.fields);
  const LogScope scope({request.trace, request.span});
  if (api_.log.enabled(LogLevel::debug)) request.started = api_.clock.now();
  if (!is_allowed_host(request))
    return respond_error(
        api_, request, exchange,
        Error(Errc::wrong_host, "the Host header does not match a name or address of this node",
              Value{{"hint", "use http://" + api_.settings.listen_address + ':' +
                                 std::to_string(api_.settings.port)}}));
  if (is_guest(api_, http) && !admits_guests(routes_.match(http.method, http.path)))
    return respond_error(
        api_, request, exchange,
        Error(Errc::forbidden, "this hub only lets machines join the cluster and renew their certificates",
              Value{{"hint",
                     "connect to a coordinator, or let the hub admit users: p2p_admin hub add NODE --address "
                     "HOST:PORT --users"}}));
  if (!request.headers.origin.empty()) {
    exchange.set_extra_headers(api_.cross_origin.headers_for(request.headers.origin));
    if (http.method == "OPTIONS" && respond_preflight(request, exchange)) return;
  }
  if (http.method == "OPTIONS" && respond_options(request, exchange)) return;
  if (!find_route(request, exchange) || !query_is_safe(request, exchange)) return;
  if (request.route->needs_writer && http.has_header(forwarded_client_header)) {
    if (body_is_readable(request, exchange)) run_forwarded(api_, request, exchange);
    return;
  }
  if (!authorize(request, exchange) || !body_is_readable(request, exchange)) return;
  if (request.route->query.empty() && !request.http.query.empty() && !parse_query(api_, request, exchange))
    return;
  if (request.headers.idempotency_key_given && request.http.method == "POST" &&
      request.route->accepts_idempotency_key)
    return run_keyed_request(api_, key_claims_, request, exchange);
  request.route->handler(api_, request, exchange);
}

/// Browsers send this request before a page of another origin may use the API.
bool P2PServiceLayer::respond_preflight(const Request& request, HttpExchange& exchange) {
  const bool is_preflight = request.http.has_header("Access-Control-Request-Method");
  if (!is_preflight || api_.cross_origin.headers_for(request.headers.origin).empty()) return false;
  exchange.respond({.status = 204, .content_type = {}, .headers = CrossOrigin::preflight_headers});
  return true;
}

/// Some load balancers check a server with it. A preflight that was refused above is left to find_route.
bool P2PServiceLayer::respond_options(const Request& request, HttpExchange& exchange) {
  if (request.http.has_header("Access-Control-Request-Method")) return false;
  const std::string verbs = request.http.path == "*"
                                ? "GET, HEAD, POST, PUT, DELETE"
                                : allowed_verbs(routes_.match("OPTIONS", request.http.path));
  if (verbs.empty()) return false;
  exchange.respond({.status = 204, .content_type = {}, .headers = "Allow: " + verbs + ", OPTIONS\r\n"});
  return true;
}

/// The check is for web pages, and no browser connects to a Unix socket.
bool P2PServiceLayer::is_allowed_host(const Request& request) {
  if (!api_.settings.loopback || request.http.local_peer != nullptr) return true;
  const std::string_view host = request.headers.host;
  if (!request.headers.host_given) return true;  // HTTP/1.0, as in health checks; every browser sends it
  if (request.headers.host_repeated || host.empty()) return false;
  if (host == last_allowed_host_) return true;
  if (!is_host_allowed(host, api_.settings.listen_address)) return false;
  last_allowed_host_ = host;
  return true;
}

bool P2PServiceLayer::find_route(Request& request, HttpExchange& exchange) {
  const RouteMatch match = routes_.match(request.http.method, request.http.path);
  request.route = match.route;
  request.path_params = match.path_params;
  if (match.route != nullptr) return true;
  if (match.other_verbs.empty()) {
    respond_error(api_, request, exchange, unknown_path(request.http.path, routes_));
    return false;
  }
  const std::string allow = allowed_verbs(match);
  respond_error(api_, request, exchange,
                Error(Errc::method_not_allowed, "this path supports " + allow, Value{{"allow", allow}}));
  return false;
}

bool P2PServiceLayer::query_is_safe(const Request& request, HttpExchange& exchange) {
  const std::string_view query = request.http.query;
  if (!query.starts_with("access_token=") && query.find("&access_token=") == query.npos) return true;
  audit_refusal(api_, request, "url_token", "a token in the URL");
  respond_error(
      api_, request, exchange,
      Error(
          Errc::invalid_request,
          "access_token: tokens in the URL are not accepted, because URLs end up in logs",
          Value{{"hint",
                 "get a new token, since this one is exposed, and send it as Authorization: Bearer TOKEN"}}));
  return false;
}

Result<CallerPtr> P2PServiceLayer::authenticate(const Request& request) {
  const bool by_peer = request.route->policy.access == Access::peer;
  if (by_peer && request.http.tls != nullptr)
    return api_.settings.identify_peer(*request.http.tls, request.route->policy);
  const auto with_token = [](Error error) { return fail(std::move(error).with("token_given", true)); };
  if (request.headers.authorization.empty()) {
    auto session = by_peer ? std::nullopt : authenticate_session(api_, request);
    if (session && !*session && session->error().code() == Errc::unauthenticated)
      return with_token(std::move(session->error()));
    if (session) return *std::move(session);
    return fail(Errc::unauthenticated, "a token is needed",
                Value{{"hint", "get one from POST /auth/token and send it as Authorization: Bearer TOKEN"}});
  }
  if (request.headers.authorization_repeated)
    return with_token(Error(Errc::unauthenticated, "Authorization: sent more than once"));
  const Result<std::string_view> token = bearer_token(request.headers.authorization);
  if (!token) return with_token(token.error());
  if (ApiKeyText::is_one(*token))
    return with_token(Error(Errc::unauthenticated, "an API key is not an access token",
                            Value{{"hint",
                                   "exchange the key for an access token at the coordinator: POST "
                                   "/auth/token with the same header"}}));
  Result<CallerPtr> caller = by_peer
                                 ? api_.settings.authenticate_peer(
                                       {request.http.method, request.http.target, request.http.body}, *token)
                                 : api_.authenticator.authenticate(*token, api_.clock.wall());
  if (!caller && caller.error().code() == Errc::unauthenticated) return with_token(std::move(caller.error()));
  return caller;
}

bool P2PServiceLayer::authorize(Request& request, HttpExchange& exchange) {
  const RoutePolicy& policy = request.route->policy;
  if (needs_no_token(policy, api_.settings.loopback)) {
    const bool has_credential = !request.headers.authorization.empty() || !request.headers.cookie.empty();
    if (policy.access == Access::open && !api_.settings.loopback && has_credential)
      request.caller = authenticate(request).value_or(nullptr);  // who learns more (is_known_client)
    return true;
  }
  Result<CallerPtr> caller = authenticate(request);
  if (caller) {
    request.caller = *std::move(caller);
    Result<void> allowed = check_request_rate(api_, request);
    if (allowed)
      allowed =
          check_access(policy, *request.caller,
                       policy.rules == 0 ? Actions{} : api_.runner.rights().actions_held(*request.caller));
    if (allowed) return true;
    respond_error(api_, request, exchange, allowed.error());
  } else {
    // The signature is right, so a clock is wrong: this one, or that of the node that issued the token.
    if (const std::string& why = caller.error().message();
        why == "not valid yet" || why == "issued in the future")
      api_.log.warn("Auth",
                    "a token from {} was rejected as {}: compare the clocks of this machine and of the node "
                    "that issued it",
                    request.http.client->address_text(), why);
    respond_error(api_, request, exchange, caller.error());
  }
  return false;
}

bool P2PServiceLayer::body_is_readable(const Request& request, HttpExchange& exchange) {
  const auto refuse = [&](Errc code, std::string what) {
    respond_error(api_, request, exchange, Error(code, std::move(what)));
    return false;
  };
  if (!request.headers.content_encoding.empty())
    return refuse(Errc::unsupported_media_type,
                  "Content-Encoding: " + std::string(request.headers.content_encoding.substr(0, 32)) +
                      " is not supported; send the body uncompressed");
  const bool has_body = !request.http.body.empty() || request.http.oversized;
  if (has_body && request.route->max_bytes == 0 && !request.headers.content_type.empty() &&
      !is_json(request.headers.content_type))
    return refuse(Errc::unsupported_media_type, "the body must be JSON: send Content-Type: application/json");
  if (request.http.oversized) {
    const std::size_t most = body_limit(request.http);
    return refuse(Errc::too_large, "the body is larger than " + std::to_string(most) + " bytes" +
                                       (most == api_.settings.body_limit ? " (http.max_body)" : ""));
  }
  return true;
}

void P2PServiceLayer::reject(const HttpRequest& http, HttpExchange& exchange, const Error& error) {
  Request request{.http = http, .headers = RequestHeaders::read(http.fields)};
  request.trace = trace_ids_.next();
  respond_error(api_, request, exchange, error);
}

std::size_t P2PServiceLayer::body_limit(const HttpRequest& head) {
  const std::size_t default_limit = api_.settings.body_limit;
  const RouteMatch match = routes_.match(head.method, head.path);
  if (match.route == nullptr) return default_limit;
  if (match.route->max_bytes > 0) return match.route->max_bytes;
  const bool is_node = head.tls != nullptr && !head.tls->uri.empty();
  if (is_node && match.route->max_bytes_from_nodes > default_limit) return match.route->max_bytes_from_nodes;
  if (match.path_params[1].empty()) return default_limit;
  const MethodEntry* method = api_.rpc.find_public({match.path_params[0], match.path_params[1]});
  return method == nullptr || method->max_body == 0 ? default_limit
                                                    : static_cast<std::size_t>(method->max_body);
}

std::string P2PServiceLayer::error_body(const Error& of_server, std::string& headers) {
  const TraceId trace = trace_ids_.next();
  const Error error = with_may_have_run(of_server, may_have_run(of_server).value_or(false));
  append_error_headers(error, headers);
  append_trace_header(trace, headers);
  record_response(api_, nullptr, error_entry(error.code()).http_status, trace,
                  api_.log.enabled(LogLevel::debug) ? "refused: " + error.message() : std::string(), {});
  return json::dump(problem(error, "", trace));
}

}  // namespace p2p
