// POST /mcp: the Model Context Protocol for assistants, over streamable HTTP without sessions: each message is a
// request of its own, and the node keeps nothing between them. There is no stream for messages that the node would
// begin, so GET gets 405, as modelcontextprotocol.io/specification/2025-11-25/basic/transports allows.
#include <algorithm>
#include <array>

#include "service_layer/api_context.hpp"
#include "service_layer/mcp/mcp_call.hpp"
#include "service_layer/mcp/mcp_reply.hpp"
#include "service_layer/mcp/mcp_tools.hpp"
#include "service_layer/rpc/envelope.hpp"

namespace p2p {
namespace {

/// The newest first. Older revisions have batches, which later ones have removed.
constexpr std::array<std::string_view, 2> versions{"2025-11-25", "2025-06-18"};

constexpr std::string_view instructions =
    "Each tool runs a method of a service on a node (machine) of this cluster. The argument _node chooses "
    "the node; list_nodes returns the ids. broadcast runs a tool on many nodes at once.";

bool is_supported(std::string_view version) { return std::ranges::find(versions, version) != versions.end(); }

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

/// What the headers say: the revision, and nothing that would have to choose a node or a time for one call.
Result<void> check_headers(const ApiContext& api, const Request& request) {
  if (auto allowed = check_origin(api, request); !allowed) return allowed;
  const std::string_view version = request.http.header("mcp-protocol-version");
  if (!version.empty() && !is_supported(version))
    return fail(Errc::invalid_request, "MCP-Protocol-Version: " + std::string(version.substr(0, 32)) +
                                           " is not supported; use 2025-11-25 or 2025-06-18");
  if (!request.headers.target.empty() || !request.headers.timeout.empty())
    return fail(Errc::invalid_request,
                "/mcp does not accept the headers X-P2P-Target and X-P2P-Timeout; omit them, and choose the "
                "node with the tool's argument _node");
  return {};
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
  const bool known = wanted.is_string() && is_supported(wanted.as_string());
  return Value{{"protocolVersion", known ? wanted : Value(versions.front())},
               {"capabilities", Value{{"tools", Value::object()}}},
               {"serverInfo", Value{{"name", "p2p_admin"}, {"version", api.node.health()["version"]}}},
               {"instructions", instructions}};
}

Result<Value> list_tools(const ApiContext& api, const Request& request, const Value& params) {
  const Value& cursor = params["cursor"];
  if (!cursor.is_null() && !cursor.is_string())
    return fail(Errc::invalid_params, "cursor: expected a string");
  return mcp::list_tools(*api.node.catalogue(), api.runner.rights(), request.caller,
                         cursor.is_string() ? std::string_view(cursor.as_string()) : std::string_view());
}

void respond_accepted(ApiContext& api, const Request& request, HttpExchange& exchange) {
  api.response_headers.clear();
  append_trace_header(request.trace, api.response_headers);
  record_response(api, request.route, 202, request.trace, "POST /mcp", request.started);
  exchange.respond({.status = 202, .content_type = {}, .headers = api.response_headers});
}

void mcp_message(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const auto valid = check_headers(api, request); !valid)
    return respond_error(api, request, exchange, valid.error());
  Result<Envelope> message = read_message(request, api.settings.json);
  if (!message) return McpReply(api, request, exchange, {}).send_protocol_error(message.error(), 400);
  if (!message->id) return respond_accepted(api, request, exchange);
  const std::string& method = message->method->as_string();
  Value params = message->params ? *std::move(message->params) : Value::object();
  EnvelopeId id = EnvelopeId::of(*message);
  if (method == "tools/call") return call_tool(api, request, exchange, std::move(id), std::move(params));
  McpReply reply(api, request, exchange, std::move(id));
  if (method == "initialize") return reply.send_result(initialize(api, params));
  if (method == "ping") return reply.send_result(Value::object());
  if (method != "tools/list")
    return reply.send_protocol_error(Error(
        Errc::method_not_found, "no method " + method.substr(0, 64) + ": this node supports only tools"));
  const Result<Value> page = list_tools(api, request, params);
  page ? reply.send_result(*page) : reply.send_protocol_error(page.error());
}

}  // namespace

std::vector<Route> mcp_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/mcp", .handler = &mcp_message, .policy = policies::call,
       .doc = {.id = "callMcp", .tag = "Calls", .summary = "Model Context Protocol",
               .description = "Streamable HTTP without sessions. The tools are the methods that the token "
                              "may call.",
               .body = R"({"type": "object"})",
               .example = R"({"jsonrpc": "2.0", "id": 1, "method": "tools/list"})",
               .response = R"({"type": "object"})",
               .other_statuses = {{202, "The request contained only notifications"}}}},
  };
  // clang-format on
}

}  // namespace p2p
