#include "service_layer/mcp/mcp_reply.hpp"

#include "base/memory/empty_buffer.hpp"
#include "service_layer/http/gzip.hpp"
#include "service_layer/mcp/kept_results.hpp"
#include "service_layer/mcp/result_size.hpp"
#include "service_layer/problem.hpp"
#include "service_layer/rpc/hidden_exception.hpp"
#include "service_layer/rpc/response_format.hpp"

namespace p2p {
namespace {

constexpr ResponseFormat events = ResponseFormat::event_stream;

std::string text_content(std::string_view text) {
  std::string content = R"("content":[{"type":"text","text":)";
  json::write_string(text, content);
  return content += "}]";
}

/// Request ids are unique only within a client. Its session id tells it from others with the same token, and outlives
/// the token.
std::string cancel_key(const Request& request, const Value& id) {
  const std::string_view session = request.http.header("mcp-session-id");
  return json::dump(Value::array({request.caller->subject, static_cast<int>(request.caller->role),
                                  session.empty() ? std::string_view(request.caller->jti) : session, id}));
}

}  // namespace

Value mcp_server_info(const ApiContext& api) {
  return Value{{"name", "p2p_admin"}, {"version", api.node.health()["version"]}};
}

McpReply::McpReply(ApiContext& api, const Request& request, HttpExchange& exchange, EnvelopeId id,
                   bool is_stateless)
    : api_(api),
      exchange_(exchange),
      route_(request.route),
      caller_(request.caller),
      trace_(request.trace),
      started_(request.started),
      gzip_(accepts_gzip(request.headers.accept_encoding)),
      is_stateless_(is_stateless),
      id_(id.text.empty() ? json::dump(id.value) : std::move(id.text)),
      cancel_key_(cancel_key(request, id.value)) {}

void McpReply::set_listener(HttpExchangeListener* listener) {
  api_.mcp_requests.erase({cancel_key_, this});
  if (listener != nullptr && !is_stateless_) api_.mcp_requests.emplace(cancel_key_, this);
  exchange_.set_listener(listener_ = listener);
}

void McpReply::cancel(ApiContext& api, const Request& request, const Value& id) {
  const std::string key = cancel_key(request, id);
  const auto found = api.mcp_requests.lower_bound({key, nullptr});
  if (found == api.mcp_requests.end() || found->first != key) return;  // it has ended
  HttpExchangeListener* listener = found->second->listener_;
  found->second->set_listener(nullptr);
  listener->on_client_disconnected();
}

void McpReply::send_result(const Value& result, std::string_view headers) {
  send("result", json::dump(result), 200, headers);
}

void McpReply::send_protocol_error(const Error& error, int status) {
  send("error", json::dump(error_object(error, "/mcp", trace_)), status, {});
}

void McpReply::send_refusal(const Value& error_object) { send("error", json::dump(error_object), 400, {}); }

void McpReply::send_tool_result(Content kind, std::string_view text, std::string_view headers,
                                bool is_failure) {
  if (text.size() > api_.settings.result_limit) {
    ++api_.limit_hits.result;
    return send_tool_failure("the result is larger than " +
                             std::to_string(api_.settings.result_limit / (1024 * 1024)) + " MiB");
  }
  send_content(kind, text, headers, is_failure);
}

void McpReply::send_content(Content kind, std::string_view text, std::string_view headers, bool is_failure) {
  std::string shortened;
  const std::size_t room =
      kind == Content::text ? mcp::fitting_prefix(text, mcp::max_result_bytes).size() : mcp::max_result_bytes;
  if (text.size() > room) {
    const std::string id = api_.mcp_results->keep(*caller_, text);
    shortened = kind == Content::object ? mcp::shortened_object(text, id) : mcp::shortened_text(text, id);
  }
  const std::string_view shown = shortened.empty() ? text : shortened;
  std::string result = "{" + text_content(shown);
  if (kind != Content::text)
    result.append(R"(,"structuredContent":)").append(kind == Content::object ? shown : text);
  if (is_failure) result += R"(,"isError":true)";
  send("result", result += '}', 200, headers);
}

void McpReply::send_tool_failure(const Error& error) {
  log_internal_error(api_, "/mcp", error, trace_);
  const Value object = error_object(error, "/mcp", trace_);
  std::string text = object["message"].as_string();
  if (const Value& hint = error.detail()["hint"]; hint.is_string()) text += "\n" + hint.as_string();
  send_tool_failure(text);
}

void McpReply::send_method_failure(const MethodPath& path, const Error& error) {
  if (const auto hidden = hide_exception(api_, {caller_->role, path.service, path.text(), trace_}, error))
    return send_tool_failure(hidden->message());
  send_tool_failure(error);
}

void McpReply::send_tool_failure(std::string_view message) { send_content(Content::text, message, {}, true); }

void McpReply::notify(std::string_view method, const Value& params, std::string_view headers) {
  std::string piece;
  begin_piece(events, "message", piece);
  json::write(Value{{"jsonrpc", "2.0"}, {"method", method}, {"params", params}}, piece);
  end_piece(events, piece);
  if (begun_) return exchange_.send(piece);
  begun_ = true;
  api_.response_headers.assign(headers).append("X-Accel-Buffering: no\r\n");
  append_trace_header(trace_, api_.response_headers);
  exchange_.begin({.content_type = content_type_of(events), .headers = api_.response_headers, .body = piece});
}

void McpReply::send(std::string_view member, std::string_view json, int status, std::string_view headers) {
  if (listener_ != nullptr) set_listener(nullptr);
  std::string& body = api_.response_body;
  body.clear();
  if (begun_) begin_piece(events, "message", body);
  body.append(R"({"jsonrpc":"2.0","id":)").append(id_).append(",\"").append(member).append("\":");
  body.append(json);
  if (is_stateless_ && member == "result") {  // an object that is never empty
    body.pop_back();
    body.append(R"(,"resultType":"complete","_meta":{"io.modelcontextprotocol/serverInfo":)");
    body.append(json::dump(mcp_server_info(api_))).append("}}");
  }
  body += '}';
  record_response(api_, route_, status, trace_, "POST /mcp", started_);
  if (begun_) {
    end_piece(events, body);
    exchange_.send(body);
    empty_buffer(body);
    return exchange_.end();
  }
  api_.response_headers.assign(headers);
  append_trace_header(trace_, api_.response_headers);
  send_response(api_, exchange_, gzip_, {.status = status, .body = body});
}

}  // namespace p2p
