// POST /mcp: the Model Context Protocol for assistants, over streamable HTTP: each message is a request of
// its own, and the node keeps nothing between them. A session id only tells whose request is cancelled. There is
// no stream for messages that the node would begin, so GET gets 405, as
// modelcontextprotocol.io/specification/2025-11-25/basic/transports allows.
#include <fmt/format.h>

#include "base/secrets/random.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/mcp/kept_results.hpp"
#include "service_layer/mcp/mcp_call.hpp"
#include "service_layer/mcp/mcp_reply.hpp"
#include "service_layer/mcp/mcp_revision.hpp"
#include "service_layer/mcp/mcp_tools.hpp"
#include "service_layer/mcp/route_tools.hpp"
#include "service_layer/rpc/envelope.hpp"

namespace p2p {
namespace {

constexpr int list_lifetime_ms = 10'000;  // how long a client may reuse a list: services come and go

constexpr std::string_view instructions =
    "A tool named SERVICE-METHOD runs a method of a service on a node (machine) of this cluster. The "
    "argument _node chooses "
    "the node; list_nodes returns the ids. broadcast runs a tool on many nodes at once. For commands, "
    "patches, reboots, unit changes and upgrades, use plan_job and start_job. A tool named runbook_NAME "
    "starts a job that an administrator has saved. A job that would do harm is refused with its risks; only "
    "the user may accept them.";

/// A page of another site must not use a node through its reader's browser. Pages of the node itself may, and those
/// in http.allowed_origins.
Result<void> check_origin(const ApiContext& api, const Request& request) {
  const std::string_view origin = request.headers.origin;
  if (origin.empty() || !api.cross_origin.headers_for(origin).empty() ||
      check_own_page(request.headers.page()))
    return {};
  return fail(Errc::forbidden,
              "Origin: pages from " + std::string(origin.substr(0, 128)) + " may not use this node",
              Value{{"reason", "cross_site"}, {"hint", "add the origin to http.allowed_origins"}});
}

/// The headers must not choose a node or a time for one call.
Result<void> check_headers(const ApiContext& api, const Request& request) {
  if (auto allowed = check_origin(api, request); !allowed) return allowed;
  if (!request.headers.target.empty() || !request.headers.timeout.empty())
    return fail(Errc::invalid_request,
                "/mcp does not accept the headers X-P2P-Target and X-P2P-Timeout; omit them, and choose the "
                "node with the tool's argument _node");
  return {};
}

Result<void> check_negotiated_revision(const Request& request) {
  const std::string_view revision = request.http.header("mcp-protocol-version");
  if (revision.empty() || mcp::is_negotiated(revision)) return {};
  return fail(Errc::invalid_request, "MCP-Protocol-Version: " + std::string(revision.substr(0, 32)) +
                                         " is not supported; use 2026-07-28, 2025-11-25 or 2025-06-18");
}

/// One request or notification.
Result<Envelope> read_message(const Request& request, const json::Limits& limits) {
  Result<Envelope> message = read_envelope(request.http.body, limits);
  if (!message) return message;
  if (!message->jsonrpc) return fail(Errc::invalid_request, "jsonrpc: must be \"2.0\"");
  if (auto valid = check_envelope(*message); !valid) return fail(std::move(valid.error()));
  if (!message->method)
    return fail(Errc::invalid_request,
                "method: missing; send a request such as tools/list, because this node does not accept "
                "JSON-RPC responses");
  if (message->id && message->id->is_null()) return fail(Errc::invalid_request, "id: must not be null");
  if (message->params && !message->params->is_object())
    return fail(Errc::invalid_params, "params: expected an object");
  return message;
}

Value initialize(const ApiContext& api, const Value& params) {
  const Value& wanted = params["protocolVersion"];
  const bool known = wanted.is_string() && mcp::is_negotiated(wanted.as_string());
  return Value{{"protocolVersion", known ? wanted : Value(mcp::negotiated_revisions.front())},
               {"capabilities", Value{{"tools", Value::object()}}},
               {"serverInfo", mcp_server_info(api)},
               {"instructions", instructions}};
}

Result<Value> list_tools(const ApiContext& api, const Request& request, const Value& params) {
  const Value& cursor = params["cursor"];
  if (!cursor.is_null() && !cursor.is_string())
    return fail(Errc::invalid_params, "cursor: expected a string");
  Array tools = mcp::describe_route_tools(api, *request.caller);
  tools.push_back(mcp::describe_read_result());
  return mcp::list_tools(*api.node.catalogue(), api.runner.rights(), request.caller,
                         cursor.is_string() ? std::string_view(cursor.as_string()) : std::string_view(),
                         tools);
}

void send_tools(ApiContext& api, const Request& request, McpReply reply, const Value& params,
                const Value& page) {
  if (!params["cursor"].get<std::string>().empty()) return reply.send_result(page);
  mcp::send_with_runbook_tools(api, request, std::move(reply), page);
}

void respond_accepted(ApiContext& api, const Request& request, HttpExchange& exchange) {
  api.response_headers.clear();
  append_trace_header(request.trace, api.response_headers);
  record_response(api, request.route, 202, request.trace, "POST /mcp", request.started);
  exchange.respond({.status = 202, .content_type = {}, .headers = api.response_headers});
}

Error unknown_method(const std::string& method) {
  return {Errc::method_not_found, "no method " + method.substr(0, 64) + ": this node supports only tools"};
}

void respond_negotiated(ApiContext& api, const Request& request, McpReply reply, const std::string& method,
                        Value params) {
  if (method == "tools/call") return call_tool(api, request, std::move(reply), std::move(params));
  if (method == "initialize")
    return reply.send_result(
        initialize(api, params),
        fmt::format("Mcp-Session-Id: {:016x}{:016x}\r\n", SystemRandom().next(), SystemRandom().next()));
  if (method == "ping") return reply.send_result(Value::object());
  if (method != "tools/list") return reply.send_protocol_error(unknown_method(method));
  const Result<Value> page = list_tools(api, request, params);
  if (!page) return reply.send_protocol_error(page.error());
  send_tools(api, request, std::move(reply), params, *page);
}

void respond_stateless(ApiContext& api, const Request& request, McpReply reply, const std::string& method,
                       Value params) {
  if (const auto refusal = mcp::stateless_refusal(request.http, method, params))
    return reply.send_refusal(*refusal);
  if (method == "tools/call") return call_tool(api, request, std::move(reply), std::move(params));
  if (method != "server/discover" && method != "tools/list")
    return reply.send_protocol_error(unknown_method(method), 404);
  Result<Value> result = method == "tools/list" ? list_tools(api, request, params)
                                                : Value{{"supportedVersions", mcp::supported_revisions()},
                                                        {"capabilities", Value{{"tools", Value::object()}}},
                                                        {"instructions", instructions}};
  if (!result) return reply.send_protocol_error(result.error());
  result->set("ttlMs", list_lifetime_ms).set("cacheScope", "private");
  if (method != "tools/list") return reply.send_result(*result);
  send_tools(api, request, std::move(reply), params, *result);
}

void mcp_message(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const auto valid = check_headers(api, request); !valid)
    return respond_error(api, request, exchange, valid.error());
  Result<Envelope> message = read_message(request, api.settings.json);
  if (!message) return McpReply(api, request, exchange, {}).send_protocol_error(message.error(), 400);
  const std::string& method = message->method->as_string();
  Value params = message->params ? *std::move(message->params) : Value::object();
  const bool is_stateless = mcp::is_stateless(request.http, params);
  if (const auto valid = check_negotiated_revision(request); !valid && !is_stateless)
    return respond_error(api, request, exchange, valid.error());
  if (!message->id) {
    if (method == "notifications/cancelled") McpReply::cancel(api, request, params["requestId"]);
    return respond_accepted(api, request, exchange);
  }
  McpReply reply(api, request, exchange, EnvelopeId::of(*message), is_stateless);
  (is_stateless ? respond_stateless : respond_negotiated)(api, request, std::move(reply), method,
                                                          std::move(params));
}

}  // namespace

std::vector<Route> mcp_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/mcp", .handler = &mcp_message, .policy = policies::call,
       .doc = {.id = "callMcp", .tag = "Calls", .summary = "Model Context Protocol",
               .description = "Streamable HTTP. The tools are the methods, jobs and facts that the token "
                              "may use.",
               .body = R"({"type": "object", "additionalProperties": true})",
               .example = R"({"jsonrpc": "2.0", "id": 1, "method": "tools/list"})",
               .response = R"({"type": "object", "additionalProperties": true})",
               .other_statuses = {{202, "The request contained only notifications"}}}},
  };
  // clang-format on
}

}  // namespace p2p
