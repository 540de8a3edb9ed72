// McpReply: the response to one request of the Model Context Protocol: one JSON document or, for clients that want
// to hear of the progress, server-sent events of which the last one has the result.
//
// Threads:  the main loop.
// Lifetime: valid until one of the functions that complete the response was called, exactly once.
#pragma once

#include <string>
#include <string_view>

#include "service_layer/api_context.hpp"
#include "service_layer/rpc/envelope.hpp"

namespace p2p {

class McpReply {
 public:
  /// The results of a stateless request (mcp_revision.hpp) get the members that its revision requires.
  McpReply(ApiContext& api, const Request& request, HttpExchange& exchange, EnvelopeId id,
           bool is_stateless = false);

  /// `listener` is notified once if the client disconnects or cancels the request; null removes it. The reply must not be
  /// moved after this.
  void set_listener(HttpExchangeListener* listener);
  /// Handles notifications/cancelled, which reaches only requests of the same client.
  static void cancel(ApiContext& api, const Request& request, const Value& id);

  /// Complete the response. `headers` are added unless the stream has begun.
  void send_result(const Value& result, std::string_view headers = {});
  /// The request itself was wrong: a JSON-RPC error. `status`: 200 when the message was a valid request.
  void send_protocol_error(const Error& error, int status = 200);
  /// The same with an error that MCP defines, and the status 400.
  void send_refusal(const Value& error_object);
  /// What a tool returned: the JSON of an object, which the client may also get as structured content, or any text.
  /// A long result is truncated (result_size.hpp), except for a method's structured content, which must match its schema.
  enum class Content { object, method_object, text };
  void send_tool_result(Content kind, std::string_view text, std::string_view headers = {},
                        bool is_failure = false);
  /// Why a tool failed, in words that help an assistant to correct its call.
  void send_tool_failure(const Error& error);
  void send_tool_failure(std::string_view message);
  /// The same for the error of a method, which may be an exception that the caller must not read.
  void send_method_failure(const MethodPath& path, const Error& error);

  /// Sends a notification before the result, which makes the response a stream.
  void notify(std::string_view method, const Value& params, std::string_view headers);
  /// Whether the client reads as fast as notifications are sent.
  [[nodiscard]] bool has_room() const { return !begun_ || exchange_.queued() < stream_buffer_limit; }

  [[nodiscard]] HttpExchange& exchange() const noexcept { return exchange_; }

 private:
  void send_content(Content kind, std::string_view text, std::string_view headers, bool is_failure);
  void send(std::string_view member, std::string_view json, int status, std::string_view headers);

  ApiContext& api_;
  HttpExchange& exchange_;
  const Route* route_;
  CallerPtr caller_;
  TraceId trace_;
  Instant started_;
  bool gzip_, is_stateless_, begun_ = false;
  std::string id_;          // as JSON
  std::string cancel_key_;  // in ApiContext::mcp_requests, while there is a listener
  HttpExchangeListener* listener_ = nullptr;
};

/// The name and version of this program, as MCP asks for them.
[[nodiscard]] Value mcp_server_info(const ApiContext& api);

}  // namespace p2p
