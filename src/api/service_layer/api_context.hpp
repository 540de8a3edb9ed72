// ApiContext: what the handlers of the HTTP API share: settings, the call path, authentication, the node, and
// helpers to send responses. P2PServiceLayer owns one, checks each request and calls the handler of its
// route.
//
// Threads: its own loop.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>

#include <sys/types.h>

#include "audit/audit_readers.hpp"
#include "audit/node_audit.hpp"
#include "auth/authenticator.hpp"
#include "auth/failed_logins.hpp"
#include "auth/open_sessions.hpp"
#include "auth/request_rates.hpp"
#include "base/json/json.hpp"
#include "base/log/log.hpp"
#include "base/threads/tally.hpp"
#include "base/time/clock.hpp"
#include "bridge/target.hpp"
#include "fleet/leadership.hpp"
#include "net/http_server/http_server.hpp"
#include "registry/rpc_methods.hpp"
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
  std::shared_ptr<OpenSessions> sessions = std::make_shared<OpenSessions>();  ///< shared by all loops
  TraceSampler trace_sampler;
  /// Identify the node that sends a request: by its certificate, or in local mode by the token that it has signed.
  std::function<Result<CallerPtr>(const TlsPeer& peer, const RoutePolicy& policy)> identify_peer;
  std::function<Result<CallerPtr>(const PeerRequest& request, std::string_view token)> authenticate_peer;
  /// The header lines with which a response 101 proves this node's identity to the node that has sent the request.
  std::function<Result<std::string>(const Request& request)> prove_identity;
  /// Evaluates the conditions of `where` for all machines. `done`, which may run inside the call, gets
  /// {"matching": [ids], "lacking": [{"node_id", "key", "reason"}], "stale": [ids], "warnings": [{"text", "nodes"}]}.
  /// Main loop only.
  std::function<void(std::vector<std::string> conditions, std::move_only_function<void(Result<Value>)> done)>
      match_facts{};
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
class McpReply;
class OpenApiDocuments;
class RpcExchanges;
namespace mcp {
class KeptResults;
}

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
  std::unique_ptr<mcp::KeptResults> mcp_results;
  std::span<const Route> routes;       ///< all of the API
  const std::string ran_here_headers;  ///< response headers that say: ran on this node
  const std::string run_id;            ///< start time of the node, to detect cursors of an earlier run
  Idempotency idempotency;
  std::set<std::pair<std::string, McpReply*>> mcp_requests;  ///< those that their client can cancel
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

using Responder = std::function<void(const Result<Value>&)>;
/// Responds later, with the result as JSON or with its error.
[[nodiscard]] Responder responder(ApiContext& api, const Request& request, HttpExchange& exchange);

/// Whether the client may learn more than a probe needs: the version, addresses. In network mode it has sent a valid
/// token, or uses the Unix socket.
[[nodiscard]] inline bool is_known_client(const ApiContext& api, const Request& request) {
  return api.settings.loopback || request.http.local_peer != nullptr || request.caller != nullptr;
}

/// Whether limits for users and addresses hold: never for clients on loopback or the Unix socket.
[[nodiscard]] inline bool is_from_other_machine(const ApiContext& api, const Request& request) {
  if (request.http.relayed != Relayed::no) return true;
  return !api.settings.loopback && request.http.local_peer == nullptr && !request.http.client->is_loopback();
}

/// An audit event for the request; the caller of this function sets the outcome.
[[nodiscard]] AuditEvent make_audit_event(const Request& request, std::string action, std::string object);
/// Records a refused request in the audit log and counts it under `kind`.
void audit_refusal(ApiContext& api, const Request& request, std::string_view kind, std::string_view reason);

/// Parses the query parameters, of which only those of the route are allowed. On a mistake it sends the error
/// and returns none.
[[nodiscard]] std::optional<Query> parse_query(ApiContext& api, const Request& request,
                                               HttpExchange& exchange);

/// The body, which must be a JSON object; an empty one without a body.
[[nodiscard]] Result<Value> read_body(const ApiContext& api, const Request& request);
/// invalid_request unless the body is absent or {}.
[[nodiscard]] Result<void> check_no_body(const Request& request, const json::Limits& limits);

/// The caller of the browser's session, which must be allowed to use it (auth/session.hpp); none without a cookie of
/// this node.
[[nodiscard]] std::optional<Result<CallerPtr>> authenticate_session(ApiContext& api, const Request& request);

/// The HTTP routes for the requests that `peers` handles.
[[nodiscard]] std::vector<Route> peer_routes(const Peers& peers);
/// The routes of this folder, followed by `additional`.
[[nodiscard]] std::vector<Route> all_routes(std::span<const Route> additional = {});
// By source file.
[[nodiscard]] std::vector<Route> status_routes();
[[nodiscard]] std::vector<Route> catalogue_routes();
[[nodiscard]] std::vector<Route> broadcast_routes();
[[nodiscard]] std::vector<Route> cache_routes();
[[nodiscard]] std::vector<Route> problem_routes();
[[nodiscard]] std::vector<Route> page_routes();
[[nodiscard]] std::vector<Route> rpc_routes();
[[nodiscard]] std::vector<Route> json_rpc_routes();
[[nodiscard]] std::vector<Route> openapi_routes();
[[nodiscard]] std::vector<Route> mcp_routes();

}  // namespace p2p
