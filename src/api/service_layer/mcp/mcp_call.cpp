#include "service_layer/mcp/mcp_call.hpp"

#include <algorithm>
#include <cmath>
#include <memory>
#include <new>

#include <p2p/detail/nearest.hpp>

#include "service_layer/lists/read_nodes.hpp"
#include "service_layer/lists/where.hpp"
#include "service_layer/mcp/kept_results.hpp"
#include "service_layer/mcp/mcp_reply.hpp"
#include "service_layer/mcp/mcp_tools.hpp"
#include "service_layer/mcp/route_tools.hpp"
#include "service_layer/rpc/broadcasts.hpp"
#include "service_layer/rpc/rpc_exchange.hpp"
#include "service_layer/status/problem_routes.hpp"

namespace p2p {
namespace {

using Content = McpReply::Content;

/// A tool that does not exist is a mistake in the request, not a failure of the tool.
Error unknown_tool(const CatalogueView& view, std::string_view name) {
  Error error(Errc::invalid_params, "unknown tool " + std::string(name.substr(0, 128)));
  std::vector<std::string> known;
  for (const auto& [path, offers] : view.methods()) known.push_back(mcp::tool_name(*MethodPath::parse(path)));
  if (const std::string close = nearest(name, known); !close.empty())
    error.with("hint", "did you mean " + close + '?');
  return error;
}

/// The call of a method. Keeps itself until it has ended.
class ToolCall final : public RpcCall,
                       public HttpExchangeListener,
                       public std::enable_shared_from_this<ToolCall>,
                       private detail::ProgressListener {
 public:
  ToolCall(ApiContext& api, const Request& request, McpReply reply)
      : api_(api), reply_(std::move(reply)), client_(request.http.client_name()) {}

  /// Sends progress under the token of the client. A stream is then read item by item, and each counts as progress.
  void report_progress(Value token, bool is_stream) {
    token_ = std::move(token);
    listener = this;
    wants_items = is_stream;
    if (is_stream) items_ = "[";
  }

  void run(CallRequest request, std::string tool) {
    self_ = shared_from_this();
    const auto keep = self_;
    tool_ = std::move(tool);
    request.path = *mcp::method_of_tool(tool_);
    api_.rpc.call(std::move(request), *this);
    if (self_ == nullptr) return;
    reply_.set_listener(this);
  }

  void on_result(Result<Value> result) override {
    auto keep = std::exchange(self_, nullptr);
    reply_.set_listener(nullptr);
    try {
      respond(result);
    } catch (const std::bad_alloc&) {
      self_ = std::move(keep);  // this is called again, with an error
      throw;
    }
  }

  void respond(const Result<Value>& result) {
    if (too_large_) return reply_.send_tool_result(Content::text, items_);  // which refuses it
    if (!result) return fail_with(result.error());
    std::string headers;
    append_ran_on_headers(api_, *this, headers);
    if (wants_items) return reply_.send_tool_result(Content::text, items_ += ']', headers);
    if (result->is_string()) return reply_.send_tool_result(Content::text, result->as_string(), headers);
    reply_.send_tool_result(result->is_object() ? Content::method_object : Content::text, json::dump(*result),
                            headers, reported_failure);
  }

  void items_ready() override {
    constexpr int most_in_a_turn = 256;  // the loop has other work, and a stream may have no end
    const auto keep = shared_from_this();
    Value item;
    for (int taken = 0; self_ != nullptr && taken < most_in_a_turn; ++taken) {
      if (!api_.rpc.take_item(*this, item)) return;
      add_item(item);
    }
    if (self_ != nullptr) api_.runner.executor().post([keep] { keep->continue_reading(); });
  }

  [[nodiscard]] std::string peer() const override { return client_.text(); }
  void on_client_disconnected() override { api_.rpc.cancel(*this); }

 private:
  void continue_reading() {
    if (self_ != nullptr) items_ready();
  }

  void add_item(const Value& item) {
    const std::size_t before = items_.size();
    if (before > 1) items_ += ',';
    json::write(item, items_);
    if (items_.size() > api_.settings.result_limit) {
      too_large_ = true;
      return api_.rpc.cancel(*this);
    }
    ++item_count_;
    notify(static_cast<double>(item_count_), std::string_view(items_).substr(before > 1 ? before + 1 : 1));
  }

  /// The method may report often, and each report must be larger than the last: the latest of a turn counts.
  void progressed(double value, std::string_view text) override {
    if (wants_items || !std::isfinite(value)) return;
    const bool is_scheduled = !std::isnan(std::exchange(reported_, std::clamp(value, 0.0, 1.0)));
    reported_text_ = shorten_progress_text(text);
    if (is_scheduled) return;
    api_.runner.executor().post([keep = shared_from_this()] {
      const double latest = std::exchange(keep->reported_, std::nan(""));
      if (keep->self_ != nullptr) keep->notify(latest, keep->reported_text_);
    });
  }

  void notify(double value, std::string_view text) {
    if (value <= sent_ || !reply_.has_room()) return;
    sent_ = value;
    Value params{{"progressToken", token_}, {"progress", value}};
    if (!wants_items) params.set("total", 1);
    if (!text.empty()) params.set("message", shorten_progress_text(text));
    std::string headers;
    append_ran_on_headers(api_, *this, headers);
    reply_.notify("notifications/progress", params, headers);
  }

  void fail_with(const Error& error) {
    const MethodPath path = *mcp::method_of_tool(tool_);
    const bool is_missing = error.code() == Errc::method_not_found || error.code() == Errc::service_not_found;
    if (!is_missing || api_.node.catalogue()->describe(path.text()) != nullptr)
      return reply_.send_method_failure(path, error);
    reply_.send_protocol_error(unknown_tool(*api_.node.catalogue(), tool_));
  }

  ApiContext& api_;
  McpReply reply_;
  const ClientName client_;
  std::string tool_;                // the call's MethodPath views it
  std::shared_ptr<ToolCall> self_;  // null once the call has ended
  bool too_large_ = false;

  Value token_;
  std::string items_;  // of a stream, as JSON
  std::size_t item_count_ = 0;
  double sent_ = -1, reported_ = std::nan("");  // NaN: nothing to report
  std::string reported_text_;
};

/// Whether `body` is the document of a broadcast that has not done all that was asked for.
bool is_failed_broadcast(std::string_view body) {
  // The counts follow the rows, which may be too large to parse again.
  const std::size_t counts = body.rfind(R"("success_count":)");
  if (!body.starts_with(R"({"broadcast_id":)") || counts == body.npos) return false;
  const Value summary = json::parse('{' + std::string(body.substr(counts))).value_or(Value());
  return summary["complete"] != Value(true);
}

/// Turns the response of a route into the result of a tool. Deletes itself when it has been sent.
class RouteAsTool final : public mcp::DocumentExchange {
 public:
  explicit RouteAsTool(McpReply reply) : reply_(std::move(reply)) {}

  void respond(const HttpResponse& response) override {
    const std::unique_ptr<RouteAsTool> self(this);
    const std::string body(response.body);  // it may be in a buffer that the reply uses
    if (response.status < 400)
      return reply_.send_tool_result(Content::object, body, {}, is_failed_broadcast(body));
    reply_.send_tool_failure(mcp::problem_message(json::parse(body).value_or(Value(body))));
  }
  void set_extra_headers(std::string_view lines) override { reply_.exchange().set_extra_headers(lines); }
  void set_listener(HttpExchangeListener* listener) override { reply_.set_listener(listener); }
  [[nodiscard]] std::size_t queued() const override { return reply_.exchange().queued(); }
  void on_writable(Job job) override { reply_.exchange().on_writable(std::move(job)); }

 private:
  McpReply reply_;
};

/// The same request, for a route that is to respond with one JSON document. Only the response of /mcp is counted.
Request as_json_request(const Request& request) {
  Request plain = request;
  plain.route = nullptr;
  plain.headers.accept = plain.headers.accept_encoding = {};
  return plain;
}

/// Runs `handler` if the caller may use a route with this policy. It gets the request and the exchange to respond on.
template <class Handler>
void run_route(ApiContext& api, const Request& request, McpReply reply, const RoutePolicy& policy,
               Handler handler) {
  const Request plain = as_json_request(request);
  auto* exchange = new RouteAsTool(std::move(reply));  // deletes itself
  if (const auto allowed = mcp::check_policy(api, policy, *request.caller); !allowed)
    return respond_error(api, plain, *exchange, allowed.error());
  handler(plain, *exchange);
}

void list_problems(ApiContext& api, const Request& request, HttpExchange& exchange) {
  read_problems(api.node, api.clock, cluster_read_origin(request, "get_problems"), {},
                [respond = responder(api, request, exchange)](const ProblemList& list) {
                  respond(Value{{"problems", to_response(list)["summary"]}});
                });
}

/// What an assistant needs to choose a node.
Value short_node_rows(const NodeRows& nodes) {
  Value rows = Value::array();
  for (const NodeRow& each : nodes) {
    const Value node = to_response(each);
    Value row = Value::object();
    for (const char* key : {"node_id", "role", "state", "address", "labels", "tags", "services",
                            "cpu_percent", "memory_percent"})
      row.set(key, node[key]);
    rows.push_back(std::move(row));
  }
  return Value{{"nodes", std::move(rows)}};
}

/// The body of POST /admin/broadcast for the arguments of the tool `broadcast`.
Result<Value> broadcast_body(const Value& arguments) {
  Value select = Value::object();
  Value body = Value::object();
  for (const auto& [name, value] : arguments.as_object()) {
    if (name == "tool") {
      const auto path = value.is_string() ? mcp::method_of_tool(value.as_string()) : std::nullopt;
      if (!path)
        return fail(Errc::invalid_params,
                    "tool: expected the name of a tool that runs on a node, such as system-ping");
      body.set("method", path->text());
    } else if (name == "arguments") {
      Result<Value> params = json::with_top_built(value);
      if (!params) return params;
      body.set("params", *std::move(params));
    } else if (name == "nodes" || name == "labels" || name == "where" || name == "tags") {
      select.set(name, value);
    } else {
      return fail(
          Errc::invalid_params,
          name.substr(0, 64) + ": unknown argument; expected tool, arguments, nodes, labels, where or tags");
    }
  }
  // This selects this node as well. A null or empty selector stays as it is, so that the route refuses it.
  if (select.find("nodes") == nullptr) select.set("nodes", Value::array({"*"}));
  return body.set("select", std::move(select));
}

/// Clients that do not list text/event-stream get one document.
bool wants_progress(const Request& request, const Value& token) {
  return (token.is_string() || token.kind() == Value::Kind::integer) &&
         request.headers.accept.find("text/event-stream") != std::string_view::npos;
}

void call_method(ApiContext& api, const Request& request, McpReply reply, std::string name, Value arguments,
                 const Value& progress_token) {
  const auto path = mcp::method_of_tool(name);
  const CatalogueViewPtr view = api.node.catalogue();
  if (!path) return reply.send_protocol_error(unknown_tool(*view, name));
  const OfferedMethod* method = view->describe(path->text());
  std::string target;
  if (method == nullptr || !mcp::has_node_parameter(*method)) {
    const Value* node = arguments.find(mcp::node_argument);
    if (node != nullptr && (!node->is_string() || node->as_string().empty()))
      return reply.send_tool_failure(
          "_node: expected a node id, as list_nodes returns them; for any node, omit the argument");
    if (node != nullptr) target = node->as_string();
    std::erase_if(arguments.make_object(),
                  [](const Member& member) { return member.first == mcp::node_argument; });
  }
  CallRequest call;
  call.params = std::move(arguments);
  call.caller = request.caller;
  call.options = request.call_options();
  call.target = target;
  const auto running = std::make_shared<ToolCall>(api, request, std::move(reply));
  if (wants_progress(request, progress_token))
    running->report_progress(progress_token, method != nullptr && method->policy.stream);
  running->run(std::move(call), std::move(name));
}

}  // namespace

void call_tool(ApiContext& api, const Request& request, McpReply reply, Value params) {
  const Value& name = params["name"];
  if (!name.is_string())
    return reply.send_protocol_error(
        Error(Errc::invalid_params, "name: expected the name of a tool, as tools/list returns it"));
  Result<Value> given = json::with_top_built(params["arguments"]);
  if (!given) return reply.send_protocol_error(given.error());
  Value arguments = given->is_null() ? Value::object() : *std::move(given);
  if (!arguments.is_object())
    return reply.send_protocol_error(Error(Errc::invalid_params, "arguments: expected an object"));
  if (name == Value(mcp::read_result_tool)) {
    const Result<Value> part = api.mcp_results->read(*request.caller, arguments);
    if (!part) return reply.send_tool_failure(part.error());
    return reply.send_tool_result(Content::object, json::dump(*part));
  }
  if (name == Value(mcp::list_nodes_tool))
    return run_route(api, request, std::move(reply), policies::read_cluster,
                     [&](const Request& plain, HttpExchange& route) {
                       respond_json(api, plain, route, short_node_rows(api.node.cluster_nodes().nodes));
                     });
  if (name == Value(mcp::list_problems_tool))
    return run_route(api, request, std::move(reply), policies::read_cluster,
                     std::bind_front(&list_problems, std::ref(api)));
  if (name == Value(mcp::broadcast_tool))
    return run_route(api, request, std::move(reply), broadcast_with_rules,
                     [&](const Request& plain, HttpExchange& route) {
                       Result<Value> body = broadcast_body(arguments);
                       if (!body) return respond_error(api, plain, route, body.error());
                       resolve_where_in(api, plain, route, *std::move(body), &start_broadcast);
                     });
  if (const mcp::RouteTool* tool = mcp::find_route_tool(api, name.as_string()))
    return mcp::call_route_tool(api, request, std::move(reply), *tool, arguments);
  if (mcp::is_runbook_tool(api, name.as_string()))
    return mcp::call_runbook_tool(api, request, std::move(reply), name.as_string(), std::move(arguments));
  call_method(api, request, std::move(reply), name.as_string(), std::move(arguments),
              params["_meta"]["progressToken"]);
}

}  // namespace p2p
