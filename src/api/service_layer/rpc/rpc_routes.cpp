// POST /rpc/{service}/{method}, /rpc/{service.method} and /local/call/{service}/{method}: one call. The
// response is an envelope with the HTTP status of the error.
#include "service_layer/api_context.hpp"
#include "service_layer/rpc/envelope.hpp"
#include "service_layer/rpc/rpc_exchange.hpp"

namespace p2p {
namespace {

/// Target and timeout of the call, from the envelope or from headers. If both are given they must agree.
struct TargetAndTimeout {
  std::string target;
  std::int64_t timeout_ns = 0;
};

Result<TargetAndTimeout> read_target_and_timeout(const Request& request, const Envelope& envelope) {
  TargetAndTimeout requested;
  if (envelope.target) requested.target = envelope.target->as_string();
  if (envelope.timeout_ms) requested.timeout_ns = envelope.timeout_ms->as_int() * 1'000'000;
  if (!request.headers.target.empty()) {
    if (envelope.target && requested.target != request.headers.target)
      return fail(Errc::invalid_request,
                  "target: differs from the header X-P2P-Target; send only one of them");
    requested.target = request.headers.target;
  }
  if (!request.headers.timeout.empty()) {
    const auto timeout = read_duration(request.headers.timeout);
    if (!timeout || *timeout < 1'000'000 || *timeout > 600'000'000'000)
      return fail(Errc::invalid_params, "X-P2P-Timeout: expected a duration from 1ms to 600s");
    if (envelope.timeout_ms && *timeout != requested.timeout_ns)
      return fail(Errc::invalid_request,
                  "timeout_ms: differs from the header X-P2P-Timeout; send only one of them");
    requested.timeout_ns = *timeout;
  }
  return requested;
}

void run_call(ApiContext& api, const Request& request, HttpExchange& exchange, const MethodPath& path,
              bool meta) {
  RpcExchange& call = api.exchanges->acquire();
  call.bind(request, exchange);
  call.meta = meta;
  Result<Envelope> envelope = read_envelope(request.http.body, api.settings.json);
  if (!envelope) return call.refuse(envelope.error());
  if (envelope->is_2_0()) call.shape = EnvelopeShape::v2;
  if (auto valid = check_envelope(*envelope); !valid) return call.refuse(valid.error());
  const bool has_id = envelope->id.has_value();
  if (has_id) call.id = {*std::move(envelope->id), std::move(envelope->id_text)};
  if (auto agrees = check_method_agrees(*envelope, path); !agrees) return call.refuse(agrees.error());
  Result<TargetAndTimeout> requested = read_target_and_timeout(request, *envelope);
  if (!requested) return call.refuse(requested.error());
  call.notification = envelope->is_2_0() && !has_id;
  call.set_format(negotiate_format(request.headers.accept));
  CallRequest call_request;
  call_request.path = path;
  if (envelope->params) call_request.params = *std::move(envelope->params);
  call_request.caller = request.caller;
  call_request.options = request.call_options();
  call_request.options.timeout_ns = requested->timeout_ns;
  call_request.target = requested->target;
  call.run(std::move(call_request));
}

bool wants_meta(const Query& query) { return query.has("meta") && query.get("meta") != "0"; }

void rpc(ApiContext& api, const Request& request, HttpExchange& exchange) {
  bool meta = false;
  if (!request.http.query.empty()) {
    const auto query = parse_query(api, request, exchange);
    if (!query) return;
    meta = wants_meta(*query);
  }
  run_call(api, request, exchange, {request.path_params[0], request.path_params[1]}, meta);
}

void rpc_dotted(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<MethodPath> path = MethodPath::parse(request.path_params[0]);
  if (path) return run_call(api, request, exchange, *path, wants_meta(*query));
  RpcExchange& call = api.exchanges->acquire();
  call.bind(request, exchange);
  call.refuse(path.error());
}

void local_call(ApiContext& api, const Request& request, HttpExchange& exchange) {
  RpcExchange& call = api.exchanges->acquire();
  call.bind(request, exchange);
  call.style = ResponseStyle::local_call;
  CallRequest call_request;
  if (!request.http.body.empty()) {
    Result<Value> params = json::parse(request.http.body, api.settings.json, 1);
    if (!params) return call.refuse(params.error());
    if (!params->is_object() && !params->is_null())
      return call.refuse(
          Error(Errc::invalid_params,
                R"(the body must be a JSON object with the parameters, such as {"name": "web"})"));
    call_request.params = *std::move(params);
  }
  call_request.path = {request.path_params[0], request.path_params[1]};
  call_request.target = "local";
  call_request.caller = request.caller;
  call_request.options = request.call_options();
  call.run(std::move(call_request));
}

}  // namespace

std::vector<Route> rpc_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/rpc/{service}/{method}", .handler = &rpc, .policy = policies::call,
       .query = {"meta"}, .accepts_idempotency_key = true,
       .doc = {.id = "callMethod", .tag = "Calls", .summary = "Call a method",
               .description = "For clients that discover method names at run time. The routes of the "
                              "services below describe what each method takes and returns.",
               .body = "Call", .example = R"({"params": {}})", .response = "CallResult", .streams = true,
               .is_call = true}},
      {.verb = "POST", .pattern = "/rpc/{service.method}", .handler = &rpc_dotted, .policy = policies::call,
       .query = {"meta"}, .accepts_idempotency_key = true,
       .doc = {.id = "callDottedMethod", .tag = "Calls", .summary = "Call a method, written as service.method",
               .body = "Call", .example = R"({"params": {}})", .response = "CallResult", .streams = true,
               .is_call = true}},
      {.verb = "POST", .pattern = "/local/call/{service}/{method}", .handler = &local_call,
       .policy = policies::call,
       .doc = {.id = "callLocalMethod", .tag = "Calls", .summary = "Call a method on this node",
               .description = "The body contains the parameters.",
               .body = R"({"type": "object", "additionalProperties": true, "description": "Parameters by name"})",
               .example = R"({})",
               .response = R"({"type": "object", "required": ["result", "success"],
                 "properties": {"result": {"description": "Any JSON"}, "success": {"type": "boolean", "const": true}}})",
               .is_call = true}},
  };
  // clang-format on
}

}  // namespace p2p
