#include "gateway/channel_routes.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/secrets/digest.hpp"
#include "channel/channel_frame.hpp"
#include "channel/websocket.hpp"
#include "net/http/http_head.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_channel_id = 64;

/// In network mode, other nodes accept channels only from the coordinator.
Result<void> check_may_open(const ApiContext& api, std::string_view node) {
  return node == api.settings.self.node_id ? Result<void>() : api.node.leadership().check_may_order();
}

void list_channels(const OpenChannels& channels, ApiContext& api, const Request& request,
                   HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const std::string_view node = query->get("node");
  if (auto allowed = check_may_open(api, node); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  Value rows = channels.list(*request.caller);
  if (!node.empty())
    std::erase_if(rows.make_array(), [&](const Value& row) { return row["node_id"] != Value(node); });
  respond_json(api, request, exchange, Value{{"channels", std::move(rows)}});
}

bool wants_websocket(const HttpRequest& http) {
  return same_ignoring_case(http.header("upgrade"), "websocket");
}

/// The header lines of the response 101; none when the client has not asked for a protocol of channels.
std::optional<std::string> upgrade_headers(const HttpRequest& http) {
  if (http.method != "GET") return std::nullopt;
  if (same_ignoring_case(http.header("upgrade"), Peers::channel_protocol))
    return fmt::format("Upgrade: {}\r\nConnection: Upgrade\r\n{}", Peers::channel_protocol,
                       keep_connection_line(http));
  const std::string_view key = http.header("sec-websocket-key");
  if (!wants_websocket(http) || key.empty() || http.header("sec-websocket-version") != "13")
    return std::nullopt;
  return fmt::format("Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: {}\r\n",
                     websocket_accept(key));
}

/// Empty if they are not acceptable. The client then sends them after the response, as it does for an earlier release.
std::string first_frames_of(const HttpRequest& http) {
  std::string frames = from_base64url(http.header(first_frames_header)).value_or("");
  if (frames.size() > max_first_frames || wants_websocket(http)) frames.clear();
  return frames;
}

/// A browser hides the response to a refused WebSocket from its page, so that gets the error as a frame.
RawConnectionHandler refuse_websocket(const Error& error) {
  std::string frame;
  append_channel_frame(frame, ChannelFrame::Type::error, channel_error_body(error));
  return
      [bytes = websocket_frame(WebSocketOpcode::binary, frame) + websocket_frame(WebSocketOpcode::close, {})](
          RawConnection connection) { (void)connection.socket.write(bytes); };
}

void open_for_client(OpenChannels& channels, Random& random, ApiContext& api, const Request& request,
                     HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  std::optional<std::string> headers = upgrade_headers(request.http);
  if (!headers) {
    exchange.set_extra_headers("Upgrade: p2p-channel/1, websocket\r\nConnection: Upgrade\r\n");
    return respond_error(api, request, exchange,
                         Error(Errc::upgrade_required,
                               "this URL path opens a channel for a shell, copy or forwarded connection: "
                               "send Upgrade: p2p-channel/1, or use a WebSocket"));
  }
  const std::string node(request.path_params[0]);
  if (auto allowed = check_may_open(api, node); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  Result<Value> params = query->has("params") ? json::parse(query->get("params")) : Value::object();
  if (!params)
    return respond_error(api, request, exchange,
                         Error(Errc::invalid_params, "params: " + params.error().message()));
  std::string first_frames = first_frames_of(request.http);
  if (!first_frames.empty()) *headers += fmt::format("{}: {}\r\n", first_frames_header, first_frames.size());
  channels.open({.kind = std::string(request.path_params[1]),
                 .request = {fmt::format("{:016x}", random.next()), node, std::string(query->get("as")),
                             *std::move(params), request.caller},
                 .event = make_audit_event(request, {}, {}),
                 .from_node = {},
                 .is_websocket = wants_websocket(request.http),
                 .first_frames = std::move(first_frames)},
                [&api, &exchange, headers = *std::move(headers), is_websocket = wants_websocket(request.http),
                 copy = copy_request(request)](Result<RawConnectionHandler> take) {
                  const Request& opened = **copy;
                  if (!take && is_websocket) {
                    if (take.error().code() == Errc::forbidden)
                      audit_refusal(api, opened, "role", take.error().message());
                    take = refuse_websocket(take.error());
                  }
                  if (!take) return respond_error(api, opened, exchange, take.error());
                  record_response(api, opened.route, 101, opened.trace, opened.route->pattern,
                                  opened.started);
                  exchange.upgrade(headers, *std::move(take));
                });
}

Result<OpenChannels::Opening> read_opening(const PeerCall& call, const std::string& self) {
  Result<AuditEvent> event = forwarded_event(call, {}, {}, Role::viewer);
  if (!event) return fail(event.error());
  const Value &kind = call.body["kind"], &id = call.body["id"], &user = call.body["as"],
              &credential = call.body["credential"];
  auto caller = std::make_shared<Caller>(*event->caller);
  if (!credential.is_null()) caller->credential = TokenOrigin::read(credential);
  // The scope of the route lets only a coordinator send this.
  if (const Value& user_id = call.body["user_id"]; user_id.kind() == Value::Kind::integer)
    caller->user_id = user_id.as_int();
  const auto is_id_character = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  if (!kind.is_string() || !user.is_string() || !id.is_string() || id.as_string().empty() ||
      id.as_string().size() > max_channel_id || !std::ranges::all_of(id.as_string(), is_id_character) ||
      credential.is_null() == caller->credential.has_value())
    return fail(Errc::invalid_request,
                "cannot open the shell, copy or forwarded connection: the request from the other node is "
                "malformed (field kind, id, as or credential); check that both nodes run the same release");
  return OpenChannels::Opening{
      .kind = kind.as_string(),
      .request = {id.as_string(), self, user.as_string(), call.body["params"], std::move(caller), true},
      .event = *std::move(event),
      .from_node = call.from.subject};
}

}  // namespace

void add_channel_routes(NodeContext& node, OpenChannels& channels) {
  node.peers.accept(
      channel_route, [&channels, self = node.peers.self()](const PeerCall& call, OpenChannels::Reply reply) {
        Result<OpenChannels::Opening> opening = read_opening(call, self);
        opening ? channels.open(*std::move(opening), std::move(reply)) : reply(fail(opening.error()));
      });
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/channels", .handler = bound(&list_channels, channels), .policy = policies::open_channels,
       .query = {"node"},
       .doc = {.id = "listChannels", .tag = "Administration",
               .summary = "List the open shells, file transfers and forwarded connections that pass through this node",
               .parameters = {{"node", "channel_node"}},
               .response = R"({"type": "object", "required": ["channels"], "properties": {
                 "channels": {"type": "array", "items": {"$ref": "#/components/schemas/Channel"}}}})",
               .errors = {Errc::unavailable}}},
      // OpenAPI cannot describe what follows an upgrade; docs/protocol/channels.md does.
      {.verb = "GET", .pattern = "/channels/{node}/{kind}",
       .handler = std::bind_front(&open_for_client, std::ref(channels), std::ref(node.random)),
       .policy = policies::open_channels, .query = {"as", "params"}}});
  // clang-format on
}

}  // namespace p2p
