// RouteCall: one call of a tool that works through routes of the HTTP API. Each `request` runs a route's own handler
// under the route's own policy, so a tool can do exactly what its caller could do over HTTP.
//
// Threads:  the main loop.
// Lifetime: owned by a shared_ptr, which its pending steps keep. Call `finish` exactly once.
// Limits:   one request at a time, to routes that respond with one JSON object.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "service_layer/mcp/mcp_reply.hpp"

namespace p2p::mcp {

/// What a tool's result amounts to. The summary becomes its first member.
struct Verdict {
  std::string summary{};
  bool is_error = false;
};

/// The exchange for a handler that responds with one document.
class DocumentExchange : public HttpExchange {
 public:
  virtual ~DocumentExchange() = default;

  void set_extra_headers(std::string_view) override {}
  [[nodiscard]] std::size_t queued() const override { return 0; }
  void on_writable(Job) override {}
  void begin(const HttpResponse&) override {}
  void send(std::string_view) override {}
  void end() override {}
  void abort_stream() override {}
  void upgrade(std::string_view, RawConnectionHandler) override {}
};

/// The route with this operationId; null if this node has none.
[[nodiscard]] const Route* route_of_operation(const ApiContext& api, std::string_view operation);
[[nodiscard]] Result<void> check_policy(const ApiContext& api, const RoutePolicy& policy,
                                        const Caller& caller);
/// The message and the hint of a problem document. After a refusal for risks, it tells the assistant to ask its user.
[[nodiscard]] std::string problem_message(const Value& problem);

class RouteCall final : public std::enable_shared_from_this<RouteCall>,
                        private DocumentExchange,
                        private HttpExchangeListener {
 public:
  using Step = std::function<void(Value document)>;

  RouteCall(ApiContext& api, const Request& request, McpReply reply);

  /// Members of `arguments` that name a parameter of the route's path or query go there, and the others into the body.
  /// `done` or `failed` runs in a later turn. Without `failed`, a problem document finishes the call.
  void request(std::string_view operation, const Value& arguments, Step done, Step failed = {});
  void finish(const Verdict& verdict, Value document = Value::object());
  /// For a response that is not a tool's result, instead of `finish`.
  [[nodiscard]] McpReply& reply() noexcept { return reply_; }

  /// Whether the client has gone or has cancelled the call, or the node is stopping.
  [[nodiscard]] bool should_stop() const noexcept { return should_stop_; }
  [[nodiscard]] Executor& loop() const { return api_.runner.executor(); }

 private:
  void run_handler(const Route& route, const Value& arguments);
  void respond(const HttpResponse& response) override;
  void set_listener(HttpExchangeListener* listener) override { handler_listener_ = listener; }
  void on_client_disconnected() override;
  void on_server_stopping() override;

  ApiContext& api_;
  const WholeRequestCopy original_;
  McpReply reply_;
  bool should_stop_ = false;

  // While a handler runs:
  std::shared_ptr<RouteCall> self_;
  Step done_, failed_;
  HttpExchangeListener* handler_listener_ = nullptr;
};

using RouteCallPtr = std::shared_ptr<RouteCall>;

}  // namespace p2p::mcp
