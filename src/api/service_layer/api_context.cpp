#include "service_layer/api_context.hpp"

#include "base/memory/empty_buffer.hpp"
#include "model/error_table.hpp"
#include "model/unexpected_error.hpp"
#include "service_layer/http/gzip.hpp"
#include "service_layer/mcp/kept_results.hpp"
#include "service_layer/openapi/openapi_documents.hpp"
#include "service_layer/problem.hpp"
#include "service_layer/rpc/broadcasts.hpp"
#include "service_layer/rpc/rpc_exchange.hpp"

namespace p2p {

ApiContext::ApiContext(ApiSettings api_settings, RPCMethods& rpc_methods, CallRunner& call_runner,
                       Authenticator& auth, NodeView& view, Log& node_log, const Clock& node_clock)
    : settings(std::move(api_settings)),
      cross_origin(settings.allowed_origins),
      rpc(rpc_methods),
      runner(call_runner),
      authenticator(auth),
      node(view),
      log(node_log),
      clock(node_clock),
      exchanges(std::make_unique<RpcExchanges>(*this)),
      streams(runner.executor(), runner.revocations()),
      broadcasts(std::make_unique<Broadcasts>(*this)),
      openapi(std::make_unique<OpenApiDocuments>()),
      mcp_results(std::make_unique<mcp::KeptResults>(runner.executor())),
      ran_here_headers("X-P2P-Node: " + settings.self.node_id + "\r\nX-P2P-Path: local\r\n"),
      run_id(rfc3339(clock.wall())),
      idempotency(clock) {}

ApiContext::~ApiContext() = default;

void record_response(ApiContext& api, const Route* route, int status, const TraceId& trace,
                     std::string_view what, Instant started) {
  if (route != nullptr) route->status_counts.count(status);
  if (api.log.enabled(LogLevel::debug))
    api.log.debug("Http", "{} {} {:.2f} ms trace {}", what, status,
                  started == Instant{} ? 0.0 : milliseconds(api.clock.now() - started), trace_text(trace));
}

void log_internal_error(ApiContext& api, std::string_view what, const Error& error, const TraceId& trace) {
  if (error_entry(error.code()).http_status != 500) return;
  api.log.warn("Http", "{} failed: {} trace {}", what, error.message(), trace_text(trace));
}

namespace {

void record_response_to(ApiContext& api, const Request& request, int status) {
  record_response(api, request.route, status, request.trace,
                  api.log.enabled(LogLevel::debug)
                      ? std::string(request.http.method) + ' ' + std::string(request.http.path)
                      : std::string(),
                  request.started);
}

/// Rules open the other routes only to a service's owners, who may read its log.
bool is_read_by_viewer(const Request& request) {
  return (request.caller == nullptr || request.caller->role <= Role::viewer) && request.route != nullptr &&
         request.route->policy.min_role <= Role::viewer;
}

/// Writes the document to response_body. With `where`, it also names the machines that lack a fact.
void write_body(ApiContext& api, const Request& request, const Value& document) {
  const auto write = [&](const Value& value) {
    api.response_body.clear();
    json::write(value, api.response_body);
    if (!is_read_by_viewer(request) || !api.response_body.contains(exception_heading)) return;
    api.response_body.clear();
    json::write(without_exceptions(value, Role::viewer), api.response_body);
  };
  if (request.fact_match == nullptr || !document.is_object()) return write(document);
  Value reported = document;
  request.fact_match->report_in(reported);
  write(reported);
}

/// Sends a response with the headers in response_headers.
void respond(ApiContext& api, const Request& request, HttpExchange& exchange, std::string_view body,
             std::string_view content_type, int status) {
  record_response_to(api, request, status);
  append_trace_header(request.trace, api.response_headers);
  send_response(
      api, exchange, accepts_gzip(request.headers.accept_encoding),
      {.status = status, .content_type = content_type, .body = body, .close = request.http.oversized});
}

}  // namespace

void send_response(ApiContext& api, HttpExchange& exchange, bool gzip_accepted, HttpResponse response) {
  response.headers = api.response_headers;
  respond_maybe_gzipped(exchange, gzip_accepted, response);
  empty_buffer(api.response_body);
}

void respond_json(ApiContext& api, const Request& request, HttpExchange& exchange, const Value& body,
                  int status, std::string_view headers) {
  api.response_headers.assign(headers);
  write_body(api, request, body);
  respond(api, request, exchange, api.response_body, "application/json", status);
}

void respond_text(ApiContext& api, const Request& request, HttpExchange& exchange, std::string_view text,
                  std::string_view content_type, int status) {
  api.response_headers.clear();
  respond(api, request, exchange, text, content_type, status);
}

void respond_list(ApiContext& api, const Request& request, HttpExchange& exchange, const Result<Value>& page,
                  const ListShape& shape) {
  if (!page) return respond_error(api, request, exchange, page.error());
  write_body(api, request, *page);
  respond_with_etag(api, request, exchange, api.response_body,
                    request.fact_match == nullptr ? list_etag(*page, shape) : text_etag(api.response_body));
}

void respond_with_etag(ApiContext& api, const Request& request, HttpExchange& exchange, std::string_view body,
                       std::string_view etag) {
  api.response_headers.assign("ETag: ").append(etag).append("\r\n");
  if (etag_matches(request.headers.if_none_match, etag)) return respond(api, request, exchange, {}, {}, 304);
  respond(api, request, exchange, body, "application/json", 200);
}

void begin_stream(ApiContext& api, const Request& request, HttpExchange& exchange,
                  std::string_view content_type) {
  record_response_to(api, request, 200);
  api.response_headers.assign("X-Accel-Buffering: no\r\n");
  append_trace_header(request.trace, api.response_headers);
  exchange.begin({.content_type = content_type, .headers = api.response_headers});
}

AuditEvent make_audit_event(const Request& request, std::string action, std::string object) {
  AuditEvent event;
  event.caller = request.caller;
  event.peer = request.http.client != nullptr ? request.http.client_name().text() : "";
  event.action = std::move(action);
  event.object = std::move(object);
  event.trace = request.trace;
  return event;
}

namespace {

std::string_view kind_of(const Request& request, const Error& error) {
  if (error.code() == Errc::wrong_host) return "host";
  if (error.code() == Errc::forbidden) {
    const Value& reason = error.detail()["reason"];
    if (reason == Value("csrf") || reason == Value("cross_site")) return "other_site";
    return reason == Value("scope") ? "scope" : "role";
  }
  if (error.detail()["token_given"].kind() == Value::Kind::boolean) return "bad_token";
  const bool is_login = request.route != nullptr && request.route->policy.access == Access::credential;
  return is_login ? "credential" : "no_token";
}

}  // namespace

Responder responder(ApiContext& api, const Request& request, HttpExchange& exchange) {
  return [&api, &exchange, copy = copy_request(request)](const Result<Value>& result) {
    result ? respond_json(api, **copy, exchange, *result)
           : respond_error(api, **copy, exchange, result.error());
  };
}

Result<Value> read_body(const ApiContext& api, const Request& request) {
  if (request.http.body.empty()) return Value::object();
  Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (body && !body->is_object()) return fail(Errc::invalid_request, "body: expected an object");
  return body;
}

void audit_refusal(ApiContext& api, const Request& request, std::string_view kind, std::string_view reason) {
  AuditEvent event = make_audit_event(
      request, "request",
      std::string(request.http.method) + ' ' + std::string(request.http.path.substr(0, 256)));
  if (request.http.client != nullptr)  // equal refusals are combined by it
    event.peer = request.http.client_name().text_without_port();
  event.kind = kind;
  event.outcome = reason;
  api.node.audit().record_denial(event);
}

void respond_error(ApiContext& api, const Request& request, HttpExchange& exchange, const Error& error) {
  if (error.code() == Errc::unauthenticated || error.code() == Errc::forbidden ||
      error.code() == Errc::wrong_host)
    audit_refusal(api, request, kind_of(request, error), error.message());
  log_internal_error(api, request.http.path, error, request.trace);
  api.response_headers.clear();
  append_error_headers(error, api.response_headers);
  write_body(api, request, problem(error, request.http.path, request.trace));
  respond(api, request, exchange, api.response_body, "application/problem+json",
          error_entry(error.code()).http_status);
}

std::optional<Result<CallerPtr>> authenticate_session(ApiContext& api, const Request& request) {
  if (request.headers.cookie.empty()) return std::nullopt;
  const Result<std::string_view> cookie = find_session(request.headers.cookie, api.settings.port);
  if (!cookie) return fail(cookie.error());
  if (cookie->empty()) return std::nullopt;
  if (auto usable = check_session_use(request.http.method, request.headers.page()); !usable)
    return fail(std::move(usable.error()));
  const Result<std::string> token = api.settings.sessions->token_of(*cookie);
  if (!token) return fail(token.error());
  return api.authenticator.authenticate(*token, api.clock.wall());
}

Result<void> check_no_body(const Request& request, const json::Limits& limits) {
  if (request.http.body.empty()) return {};
  const Result<Value> body = json::parse(request.http.body, limits);
  if (!body) return fail(body.error());
  if (body->is_object() && body->size() == 0) return {};
  const std::string key = body->is_object() ? body->as_object().front().first : std::string();
  return fail(Errc::invalid_request,
              key.empty() ? "body: this route does not accept a body; omit it"
                          : "unknown member " + key.substr(0, 64) + ": this route takes no body");
}

std::optional<Query> parse_query(ApiContext& api, const Request& request, HttpExchange& exchange) {
  Result<Query> query = Query::parse(request.http.query, request.route->query);
  if (!query) {
    respond_error(api, request, exchange, query.error());
    return std::nullopt;
  }
  query->fact_match = request.fact_match;
  return *std::move(query);
}

}  // namespace p2p
