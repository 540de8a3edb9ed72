#include "model/error_table.hpp"

#include <algorithm>
#include <array>

namespace p2p {
namespace {

// In the order of Errc, so that the code is the index. Each entry: code, name, title, JSON-RPC code, HTTP
// status, exit code, whether to retry, meaning, remedy.
constexpr std::array table{
    ErrorEntry{Errc::parse_error, "parse_error", "Parse error", -32700, 400, 2, false,
               "The body is not JSON, or it exceeds a limit on depth, size or number range.",
               "Correct the JSON at the line and column that the message names."},
    ErrorEntry{
        Errc::invalid_request, "invalid_request", "Invalid request", -32600, 400, 2, false,
        "The request is valid JSON, but a field is missing, misspelt or of the wrong type; or the request is "
        "not valid HTTP, for example because it has both Content-Length and Transfer-Encoding.",
        "Correct the field or header that the error message names; for a misspelt field, the message "
        "suggests the most similar name."},
    ErrorEntry{Errc::method_not_found, "method_not_found", "Method not found", -32601, 404, 5, false,
               "The service has no method of this name that clients and other nodes may call.",
               "GET /methods lists what can be called; a method is listed only if it is declared with "
               "`public = true`."},
    ErrorEntry{Errc::service_not_found, "service_not_found", "Service not found", -32601, 404, 5, false,
               "No available node runs a service of this name.",
               "GET /services lists the services of the cluster. On the node that should run the service, "
               "GET /local/services shows whether it failed to load, and why."},
    ErrorEntry{
        Errc::invalid_params, "invalid_params", "Invalid parameters", -32602, 422, 2, false,
        "The method exists, but at least one parameter is missing, unknown, or of the wrong type or range.",
        "Correct every parameter listed in `errors`; GET /methods/{service}/{method} shows the schema."},
    ErrorEntry{Errc::internal, "internal", "Internal error", -32603, 500, 1, false,
               "The node itself failed. This is a bug in the node, not in the request or the service.",
               "Search the node's log for the trace id of this response. Send the response and those log "
               "lines to the maintainers of p2p_admin."},
    ErrorEntry{Errc::method_failed, "method_failed", "Method failed", -32000, 500, 1, false,
               "The method ran and returned an error.",
               "Read the error message. For details, search the log of the node that ran the method for the "
               "trace id; the service's own lines are marked Service.<name>."},
    ErrorEntry{
        Errc::unauthenticated, "unauthenticated", "Not authenticated", -32001, 401, 4, false,
        "There is no token, or it is expired, revoked, forged or from another cluster; WWW-Authenticate says "
        "which.",
        "Get a new token from POST /auth/token. If new tokens are also rejected, check that the nodes have "
        "the same time and the same JWT_SECRET_KEY."},
    ErrorEntry{Errc::forbidden, "forbidden", "Forbidden", -32002, 403, 4, false,
               "The token is valid, but its role or scopes do not allow this request.",
               "Use a token with the role or scope that the message names; an administrator can issue one."},
    ErrorEntry{Errc::node_not_found, "node_not_found", "Node not found", -32003, 404, 5, false,
               "The cluster has no node with this id.",
               "GET /cluster/nodes lists the nodes; a node that was removed has to join again."},
    ErrorEntry{
        Errc::node_unreachable, "node_unreachable", "Node unreachable", -32004, 502, 3, true,
        "The node is known but could not be reached, or the connection broke during the call. If `sent` is "
        "true in the response, the method may have run.",
        "Check that the node is running, that its port is open, and that the network between the nodes "
        "works."},
    ErrorEntry{Errc::timeout, "timeout", "Timeout", -32005, 504, 6, false,
               "The deadline passed before the method returned. The method may still have taken effect.",
               "Repeat the call only if the method is idempotent. If the method is merely slow, give the "
               "call a longer timeout; if it hangs, check the service's state with GET /local/services on "
               "the node that runs it."},
    ErrorEntry{Errc::overloaded, "overloaded", "Overloaded", -32006, 503, 3, true,
               "The node or the method has reached a limit on calls, connections or memory.",
               "Retry after the time in Retry-After; retry a call that changes something only if `sent` is "
               "false in the response, because otherwise it may have run. If the error persists, look at "
               "p2p_rpc_inflight and p2p_http_rejected_total in /metrics, and make fewer calls at once or "
               "send some to other nodes."},
    ErrorEntry{Errc::draining, "draining", "Draining", -32007, 503, 3, true,
               "The node is shutting down or was drained. It finishes running calls but accepts no new ones.",
               "Send the request to another node. If an operator drained the node, undo that with POST "
               "/admin/nodes/{id}/resume."},
    ErrorEntry{Errc::conflict, "conflict", "Conflict", -32008, 409, 1, false,
               "The request conflicts with the current state of what it acts on, such as a job or a service, "
               "or another request with the same idempotency key is running.",
               "The error message names the conflict. Resolve it or wait until it ends, then repeat the "
               "request if it is still needed."},
    ErrorEntry{Errc::too_large, "too_large", "Too large", -32009, 413, 2, false,
               "The request body or the method's result exceeds its size limit.",
               "Send or request less at a time. To allow a larger body, raise the setting http.max_body, or "
               "the method's option max_body if it declares one."},
    ErrorEntry{
        Errc::cancelled, "cancelled", "Cancelled", -32010, 499, 1, false,
        "The caller disconnected or cancelled before the method returned. The method may still have taken "
        "effect.",
        "If the call was not cancelled on purpose, look for a proxy or a client with a shorter timeout."},
    ErrorEntry{Errc::rate_limited, "rate_limited", "Rate limited", -32012, 429, 3, true,
               "Too many requests came from your user or your IP address in a short time.",
               "Wait for the time in Retry-After and send fewer at a time."},
    ErrorEntry{Errc::unavailable, "unavailable", "Service unavailable", -32011, 503, 3, true,
               "The service cannot run methods now: it failed to load, crashed during this call, is "
               "restarting, or waits for a service it depends on; or this node does not know yet which "
               "services the other nodes offer.",
               "On the node that runs the service, GET /local/services shows its state and last error, and "
               "the path of its build log if it did not compile. Retry a call that changes something only if "
               "`sent` is false in the response."},
    ErrorEntry{
        Errc::audit_unavailable, "audit_unavailable", "Audit log unavailable", -32013, 503, 3, false,
        "The call must be recorded in the audit log, which cannot be written. The call was not run, unless "
        "`sent` is true in the response.",
        "Free disk space for the state directory or make it writable again; calls that are not audited "
        "still work."},
    ErrorEntry{Errc::not_found, "not_found", "Not found", 0, 404, 5, false,
               "The path does not exist, or what the request names, such as a job or a user, does not exist.",
               "Check the path and any name or id in the request. GET /openapi.json lists the routes, and "
               "GET /methods lists the methods."},
    ErrorEntry{Errc::method_not_allowed, "method_not_allowed", "Method not allowed", 0, 405, 2, false,
               "The route exists, but not for this HTTP method.",
               "Use one of the methods in the Allow header."},
    ErrorEntry{Errc::not_acceptable, "not_acceptable", "Not acceptable", 0, 406, 2, false,
               "The response is not available in any of the media types in Accept.",
               "Send Accept: application/json, or none."},
    ErrorEntry{Errc::request_timeout, "request_timeout", "Request timeout", 0, 408, 2, false,
               "The request did not arrive completely in time, or it came too slowly.",
               "Send the request without pauses; check the network and any proxy."},
    ErrorEntry{Errc::unsupported_media_type, "unsupported_media_type", "Unsupported media type", 0, 415, 2,
               false, "The body is not declared as JSON, or it is compressed.",
               "Send Content-Type: application/json and no Content-Encoding."},
    ErrorEntry{Errc::uri_too_long, "uri_too_long", "URI too long", 0, 414, 2, false,
               "The request line exceeds 8 KiB.", "Send parameters in the body of a POST."},
    ErrorEntry{
        Errc::headers_too_large, "headers_too_large", "Headers too large", 0, 431, 2, false,
        "A header exceeds 8 KiB, the headers together exceed 16 KiB, or there are more than 100 headers.",
        "Send fewer or smaller headers; cookies meant for another server are the usual cause."},
    ErrorEntry{Errc::wrong_host, "wrong_host", "Wrong host", 0, 421, 4, false,
               "The Host header does not name this node. Such requests come from a misconfigured proxy or a "
               "malicious web page (DNS rebinding).",
               "Call the node by the address it listens on, such as 127.0.0.1. A proxy must send that "
               "address in the Host header."},
    ErrorEntry{Errc::upgrade_required, "upgrade_required", "Upgrade required", 0, 426, 2, false,
               "This route uses a protocol other than HTTP.",
               "Send the Upgrade header that the response names."},
    ErrorEntry{Errc::tls_required, "tls_required", "TLS required", 0, 400, 2, false,
               "This address accepts only TLS, and the request did not use it.",
               "Use https:// for this address."},
};

constexpr bool in_order() {
  for (std::size_t i = 0; i < table.size(); ++i) {
    if (static_cast<std::size_t>(table[i].code) != i) return false;
  }
  return table.back().code == Errc::tls_required;
}
static_assert(in_order(), "the table has an entry for every Errc, in the order of the enum");

}  // namespace

const ErrorEntry& error_entry(Errc code) noexcept {
  const auto index = static_cast<std::size_t>(code);
  return table[index < table.size() ? index : static_cast<std::size_t>(Errc::internal)];
}

std::optional<Errc> errc_of_name(std::string_view name) noexcept {
  const auto found = std::ranges::find(table, name, &ErrorEntry::name);
  return found == table.end() ? std::nullopt : std::optional(found->code);
}

std::span<const ErrorEntry> error_table() noexcept { return table; }

}  // namespace p2p
