// ApiContext: what the handlers of the HTTP API share: settings, the call path, authentication, the node, and
// helpers to send responses. P2PServiceLayer owns one, checks each request and calls the handler of its
// route.
//
// Threads: its own loop.
#pragma once

#include <chrono>
#include <memory>
#include <span>
#include <string>

#include <sys/types.h>

#include "auth/authenticator.hpp"
#include "auth/failed_logins.hpp"
#include "auth/request_rates.hpp"
#include "base/clock.hpp"
#include "base/json.hpp"
#include "base/log.hpp"
#include "base/tally.hpp"
#include "bridge/target.hpp"
#include "net/http_server.hpp"
#include "registry/rpc_methods.hpp"
#include "service_layer/audit_readers.hpp"
#include "service_layer/http/cross_origin.hpp"
#include "service_layer/http/followed_stream.hpp"
#include "service_layer/http/idempotency.hpp"
#include "service_layer/http/query.hpp"
#include "service_layer/lists/list_query.hpp"
#include "service_layer/node_view.hpp"
#include "service_layer/request.hpp"
#include "service_layer/route.hpp"
#include "telemetry/trace_sampler.hpp"

namespace p2p {

struct ApiSettings {
  LocalNode self;
  bool loopback = true;        ///< all listeners are on loopback addresses: local mode
  std::string listen_address;  ///< an IPv6 address has no brackets
  std::uint16_t port = 0;
  bool local_trust = true;
  uid_t node_uid = 0;
  std::chrono::seconds token_lifetime{24 * 3600};
  std::vector<std::string> allowed_origins;  ///< of web pages that may call this node from a browser
  bool metrics = true;                       ///< false: GET /metrics responds 404
  std::string ui_dir;                        ///< has the files of the page; empty: the program's own
  json::Limits json;                         ///< for request bodies; may change while the node runs
  /// bytes, for methods without a limit of their own; may change as well
  std::size_t body_limit = 1024 * 1024;
  std::size_t result_limit = 16 * 1024 * 1024;          ///< bytes of one response; this much memory per call
  std::size_t batch_limit = RequestRates::min_at_once;  ///< requests in one batch
  RequestRates* request_rates = nullptr;                ///< shared by all loops; outlives them
  TraceSampler trace_sampler;
  std::vector<Route> routes;  ///< of features outside this folder; each loop gets a copy
};

/// How often each limit of the API was reached.
struct LimitHits {
  Tally batch, result, idempotency_keys, rate_per_user;

  LimitHits& operator+=(const LimitHits& other) noexcept {
    batch += other.batch;
    result += other.result;
    idempotency_keys += other.idempotency_keys;
    rate_per_user += other.rate_per_user;
    return *this;
  }
};

class Broadcasts;
class OpenApiDocuments;
class RpcExchanges;

struct ApiContext {
  ApiContext(ApiSettings settings, RPCMethods& rpc_methods, CallRunner& call_runner, Authenticator& auth,
             NodeView& view, Log& node_log, const Clock& node_clock);
  ~ApiContext();

  ApiSettings settings;
  const CrossOrigin cross_origin;
  RPCMethods& rpc;
  CallRunner& runner;
  Authenticator& authenticator;
  NodeView& node;
  Log& log;
  const Clock& clock;
  std::unique_ptr<RpcExchanges> exchanges;
  FollowedStreams streams;
  AuditReaders audit_readers;
  std::unique_ptr<Broadcasts> broadcasts;
  std::unique_ptr<OpenApiDocuments> openapi;
  std::span<const Route> routes;       ///< all of the API
  const std::string ran_here_headers;  ///< response headers that say: ran on this node
  const std::string run_id;            ///< start time of the node, to detect cursors of an earlier run
  Idempotency idempotency;
  LimitHits limit_hits;
  FailedLogins failed_logins;                   ///< from other machines
  std::string response_body, response_headers;  ///< of the response being built; reused to avoid allocations
};

/// Logs an internal error (HTTP status 500) with its trace id, which the response carries as well. Does
/// nothing for other errors.
void log_internal_error(ApiContext& api, std::string_view what, const Error& error, const TraceId& trace);

/// Counts a response for the metrics and logs it at level debug.
void record_response(ApiContext& api, const Route* route, int status, const TraceId& trace,
                     std::string_view what, Instant started);

/// Sends `response` with the headers in response_headers, compressed if the client accepts gzip.
void send_response(ApiContext& api, HttpExchange& exchange, bool gzip_accepted, HttpResponse response);

void respond_json(ApiContext& api, const Request& request, HttpExchange& exchange, const Value& body,
                  int status = 200, std::string_view headers = {});
void respond_text(ApiContext& api, const Request& request, HttpExchange& exchange, std::string_view text,
                  std::string_view content_type, int status = 200);
/// Sends a list or one page of it; 304 when the client's ETag matches.
void respond_list(ApiContext& api, const Request& request, HttpExchange& exchange, const Result<Value>& page,
                  const ListShape& shape);
/// Sends JSON text with an ETag.
void respond_with_etag(ApiContext& api, const Request& request, HttpExchange& exchange, std::string_view body,
                       std::string_view etag);
/// Begins a streamed response.
void begin_stream(ApiContext& api, const Request& request, HttpExchange& exchange,
                  std::string_view content_type);
/// Sends a problem document (RFC 9457). Refused access is recorded in the audit log.
void respond_error(ApiContext& api, const Request& request, HttpExchange& exchange, const Error& error);

/// Whether the client may learn more than a probe needs: the version, addresses. In network mode it has sent a valid
/// token, or uses the Unix socket.
[[nodiscard]] inline bool is_known_client(const ApiContext& api, const Request& request) {
  return api.settings.loopback || request.http.local_peer != nullptr || request.caller != nullptr;
}

/// Whether limits for users and addresses hold: never for clients on loopback or the Unix socket.
[[nodiscard]] inline bool is_from_other_machine(const ApiContext& api, const Request& request) {
  return !api.settings.loopback && request.http.local_peer == nullptr && !request.http.client->is_loopback();
}

/// An audit event for the request; the caller of this function sets the outcome.
[[nodiscard]] AuditEvent make_audit_event(const Request& request, std::string action, std::string object);
/// Completes `event` with the outcome, and sends `result` when the record is on disk. Errors of callers without a token
/// are sent at once.
void respond_when_recorded(ApiContext& api, const std::shared_ptr<RequestCopy>& request,
                           HttpExchange& exchange, AuditEvent event, Result<Value> result);
/// The error of a request that is refused because it could not be recorded. `consequence`: "no token was issued".
[[nodiscard]] Error cannot_record(const ApiContext& api, std::string_view consequence);
/// The error when the record failed afterwards. `done`: "the command was run".
[[nodiscard]] Error not_recorded(const ApiContext& api, std::string_view done);
/// Records a refused request in the audit log and counts it under `kind`.
void audit_refusal(ApiContext& api, const Request& request, std::string_view kind, std::string_view reason);

/// Parses the query parameters, of which only those of the route are allowed. On a mistake it sends the error
/// and returns none.
[[nodiscard]] std::optional<Query> parse_query(ApiContext& api, const Request& request,
                                               HttpExchange& exchange);

/// invalid_request unless the body is absent or {}.
[[nodiscard]] Result<void> check_no_body(const Request& request, const json::Limits& limits);

/// Responds with NodeView::check_reachability.
void respond_reachability(ApiContext& api, const Request& request, HttpExchange& exchange,
                          std::string_view node_id);

/// The routes of this folder, followed by `additional`.
[[nodiscard]] std::vector<Route> all_routes(std::span<const Route> additional = {});
// By source file.
[[nodiscard]] std::vector<Route> status_routes();
[[nodiscard]] std::vector<Route> catalogue_routes();
[[nodiscard]] std::vector<Route> log_routes();
[[nodiscard]] std::vector<Route> event_routes();
[[nodiscard]] std::vector<Route> audit_routes();
[[nodiscard]] std::vector<Route> service_command_routes();
[[nodiscard]] std::vector<Route> node_command_routes();
[[nodiscard]] std::vector<Route> deployment_routes();
[[nodiscard]] std::vector<Route> enrolment_routes();
[[nodiscard]] std::vector<Route> access_routes();
[[nodiscard]] std::vector<Route> peer_routes();
[[nodiscard]] std::vector<Route> broadcast_routes();
[[nodiscard]] std::vector<Route> job_routes();
[[nodiscard]] std::vector<Route> cache_routes();
[[nodiscard]] std::vector<Route> trace_routes();
[[nodiscard]] std::vector<Route> problem_routes();
[[nodiscard]] std::vector<Route> token_routes();
[[nodiscard]] std::vector<Route> session_routes();
[[nodiscard]] std::vector<Route> page_routes();
[[nodiscard]] std::vector<Route> service_page_routes();
[[nodiscard]] std::vector<Route> package_routes();
[[nodiscard]] std::vector<Route> rpc_routes();
[[nodiscard]] std::vector<Route> json_rpc_routes();
[[nodiscard]] std::vector<Route> openapi_routes();
[[nodiscard]] std::vector<Route> mcp_routes();

}  // namespace p2p
