// Request: an HTTP request as the handlers of the API see it, with its headers, its trace and its caller.
//
// Threads: its own loop.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "auth/session.hpp"
#include "base/time/clock.hpp"
#include "model/call.hpp"
#include "model/trace_context.hpp"
#include "net/http/http_copy.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {

struct Route;

/// The headers that the API reads, found in one pass over a request.
struct RequestHeaders {
  std::string_view host, authorization, content_type, content_encoding, target, timeout, accept;
  std::string_view traceparent, tracestate;
  std::string_view origin, accept_encoding, if_none_match, idempotency_key;
  std::string_view cookie, fetch_site, csrf;
  bool no_cache = false;  ///< Cache-Control: run the method even if a result is cached
  bool host_given = false, host_repeated = false, authorization_repeated = false;
  bool idempotency_key_given = false, idempotency_key_repeated = false;

  [[nodiscard]] PageHeaders page() const noexcept { return {host, origin, fetch_site, csrf}; }

  [[nodiscard]] static RequestHeaders read(std::span<const HttpField> fields) noexcept;

 private:
  void add(const HttpField& field) noexcept;
};

/// The header `tracestate` for other programs, joined if it is repeated; null when there is none or it is invalid.
[[nodiscard]] std::shared_ptr<const std::string> read_tracestate(std::span<const HttpField> fields);
/// Appends "X-Trace-Id: ...\r\n" to the headers of a response.
void append_trace_header(const TraceId& trace, std::string& headers);

/// What the conditions of the selector `where` have come to (lists/where.hpp).
struct FactMatch {
  std::vector<std::string> ids;  ///< of all nodes that meet them
  // Only nodes that match the other selectors:
  Array lacking;   ///< {"node_id", "key", "reason"} of those that are left out because they lack a fact
  Array stale;     ///< the ids of those that meet them by a stale fact
  Array warnings;  ///< texts about conditions that probably mislead

  /// Adds the members `lacking`, `stale_facts` and, if there are any, `where_warnings` to a response.
  void report_in(Value& response) const {
    response.set("lacking", lacking).set("stale_facts", stale);
    if (!warnings.empty()) response.set("where_warnings", warnings);
  }
};

/// A request. P2PServiceLayer fills it in while it checks the request, and calls the handler once all checks
/// have passed. Valid only until the handler returns.
struct Request {
  const HttpRequest& http;
  RequestHeaders headers;
  const Route* route = nullptr;
  std::array<std::string_view, 2>
      path_params{};   ///< the parts of the path that matched the braces of the pattern
  CallerPtr caller{};  ///< null when the route needs no token
  TraceId trace{};
  std::uint64_t span = 0;                            ///< id of this node's span in the trace
  std::uint64_t parent = 0;                          ///< id of the client's span; 0: none was sent
  std::uint8_t trace_flags = 1;                      ///< as in CallOptions
  std::shared_ptr<const std::string> trace_state{};  ///< likewise
  Instant started{};                                 ///< set only while the log level is debug
  std::shared_ptr<const FactMatch> fact_match{};     ///< null without `where`

  /// The same request with another HttpRequest. `headers` and `path_params` still point into the first.
  [[nodiscard]] Request with_http(const HttpRequest& other) const {
    return {other, headers, route,       path_params, caller,  trace,
            span,  parent,  trace_flags, trace_state, started, fact_match};
  }

  /// The options of the calls that this request makes.
  [[nodiscard]] CallOptions call_options() const noexcept {
    return {.trace = trace,
            .span = span,
            .parent_span = parent,
            .trace_flags = trace_flags,
            .trace_state = trace_state,
            .bypass_cache = headers.no_cache};
  }
};

/// The parts of a request that a later response needs: for an audit record to be on disk, for a service to
/// stop. The request itself is gone when the handler returns.
class RequestCopy {
 public:
  explicit RequestCopy(const Request& request);
  RequestCopy(const RequestCopy&) = delete;
  RequestCopy& operator=(const RequestCopy&) = delete;

  /// The request without its body and without most headers.
  [[nodiscard]] const Request& operator*() const noexcept { return request_; }

 private:
  HttpRequestCopy http_;
  std::string accept_encoding_, if_none_match_;
  Request request_;
};

/// Unlike RequestCopy, with the body and all headers: for a handler that runs later.
struct WholeRequestCopy {
  explicit WholeRequestCopy(const Request& original);

  HttpRequestCopy http;
  std::array<std::string, 2> path_params;
  Request request;
};

[[nodiscard]] inline std::shared_ptr<RequestCopy> copy_request(const Request& request) {
  return std::make_shared<RequestCopy>(request);
}

}  // namespace p2p
