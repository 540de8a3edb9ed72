#include "service_layer/request.hpp"

#include <utility>

namespace p2p {
namespace {

/// Browsers send these also when a page is reloaded.
bool asks_to_bypass_cache(std::string_view directives) noexcept {
  return directives.contains("no-cache") || directives.contains("no-store") ||
         directives.contains("max-age=0");
}

}  // namespace

RequestHeaders RequestHeaders::read(std::span<const HttpField> fields) noexcept {
  RequestHeaders headers;
  for (const HttpField& field : fields) headers.add(field);
  return headers;
}

void RequestHeaders::add(const HttpField& field) noexcept {
  switch (field.known) {
    case KnownHeader::accept: accept = field.value; break;
    case KnownHeader::accept_encoding: accept_encoding = field.value; break;
    case KnownHeader::content_encoding: content_encoding = field.value; break;
    case KnownHeader::content_type: content_type = field.value; break;
    case KnownHeader::cookie: cookie = field.value; break;
    case KnownHeader::if_none_match: if_none_match = field.value; break;
    case KnownHeader::origin: origin = field.value; break;
    case KnownHeader::sec_fetch_site: fetch_site = field.value; break;
    case KnownHeader::traceparent: traceparent = field.value; break;
    case KnownHeader::tracestate: tracestate = field.value; break;
    case KnownHeader::x_p2p_csrf: csrf = field.value; break;
    case KnownHeader::x_p2p_target: target = field.value; break;
    case KnownHeader::x_p2p_timeout: timeout = field.value; break;
    case KnownHeader::cache_control: no_cache = no_cache || asks_to_bypass_cache(field.value); break;
    case KnownHeader::authorization:
      authorization_repeated = authorization_repeated || !authorization.empty();
      authorization = field.value;
      break;
    case KnownHeader::host:
      host_repeated = std::exchange(host_given, true);
      host = field.value;
      break;
    case KnownHeader::idempotency_key:
      idempotency_key_repeated = std::exchange(idempotency_key_given, true);
      idempotency_key = field.value;
      break;
    default: break;
  }
}

std::shared_ptr<const std::string> read_tracestate(std::span<const HttpField> fields) {
  std::string joined;
  for (const HttpField& field : fields) {
    if (field.known != KnownHeader::tracestate) continue;
    if (!joined.empty()) joined += ',';
    joined += field.value;
  }
  return is_tracestate(joined) ? std::make_shared<const std::string>(std::move(joined)) : nullptr;
}

void append_trace_header(const TraceId& trace, std::string& headers) {
  char line[] = "X-Trace-Id: 00000000000000000000000000000000\r\n";
  write_trace(trace, line + 12);
  headers.append(line, sizeof line - 1);
}

WholeRequestCopy::WholeRequestCopy(const Request& original)
    : http(original.http),
      path_params{std::string(original.path_params[0]), std::string(original.path_params[1])},
      request(original.with_http(http.request())) {
  request.path_params = {path_params[0], path_params[1]};
  request.headers = RequestHeaders::read(request.http.fields);
  // MCP and idempotency keys hide these two headers from a handler.
  if (original.headers.accept.empty()) request.headers.accept = {};
  if (original.headers.accept_encoding.empty()) request.headers.accept_encoding = {};
}

RequestCopy::RequestCopy(const Request& request)
    : http_({.method = request.http.method,
             .path = request.http.path,
             .client = request.http.client,
             .server = request.http.server,
             .local_peer = request.http.local_peer,
             .relayed = request.http.relayed}),
      accept_encoding_(request.headers.accept_encoding),
      if_none_match_(request.headers.if_none_match),
      request_{.http = http_.request(), .headers = {}} {
  request_.headers.accept_encoding = accept_encoding_;
  request_.headers.if_none_match = if_none_match_;
  request_.headers.no_cache = request.headers.no_cache;
  request_.route = request.route;
  request_.caller = request.caller;
  request_.trace = request.trace;
  request_.span = request.span;
  request_.parent = request.parent;
  request_.trace_flags = request.trace_flags;
  request_.trace_state = request.trace_state;
  request_.started = request.started;
  request_.fact_match = request.fact_match;
}

}  // namespace p2p
