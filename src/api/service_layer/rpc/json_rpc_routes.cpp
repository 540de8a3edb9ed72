// POST /rpc: strict JSON-RPC 2.0 (jsonrpc.org/specification): single requests, batches, notifications. The
// HTTP status is 200 even if calls fail, 204 when there is nothing to send, 400 when the body holds no
// request. A single request of the first implementation's clients gets its response in their form.
#include <memory>
#include <new>

#include "base/memory/empty_buffer.hpp"
#include "base/memory/memory_budget.hpp"
#include "model/error_table.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/http/gzip.hpp"
#include "service_layer/http/request_rate.hpp"
#include "service_layer/problem.hpp"
#include "service_layer/rpc/envelope.hpp"
#include "service_layer/rpc/hidden_exception.hpp"
#include "service_layer/rpc/rpc_exchange.hpp"

namespace p2p {
namespace {

/// {"method": "system/ping", "params": {}, "id": "1"}, without `jsonrpc`.
bool is_plain(const Envelope& envelope) {
  return !envelope.jsonrpc && envelope.method && envelope.params && envelope.id && envelope.id->is_string();
}

class JsonRpcBatch;

/// One request of a batch. They run concurrently, and each is authorized on its own.
class BatchEntry final : public RpcCall {
 public:
  explicit BatchEntry(JsonRpcBatch& batch) : batch_(batch) {}
  void on_result(Result<Value> result) override;
  [[nodiscard]] std::string peer() const override;
  [[nodiscard]] std::string_view http_route() const noexcept override { return "/rpc"; }

  EnvelopeId id;
  EnvelopeShape shape = EnvelopeShape::v2;
  bool notification = false;
  bool done = false;
  std::string path;  ///< holds the text that the call's MethodPath views
  std::string response;

 private:
  JsonRpcBatch& batch_;
};

/// All calls of one HTTP request. Deletes itself when the last one has ended.
class JsonRpcBatch final : public HttpExchangeListener {
 public:
  JsonRpcBatch(ApiContext& api, const Request& request, HttpExchange& exchange, bool single)
      : api_(api),
        exchange_(exchange),
        route_(request.route),
        client_(request.http.client_name()),
        caller_(request.caller),
        call_options_(request.call_options()),
        started_(request.started),
        single_(single),
        gzip_(accepts_gzip(request.headers.accept_encoding)) {}

  void run(std::vector<Result<Envelope>> requests) {
    for (std::size_t i = 0; i < requests.size(); ++i) entries_.push_back(std::make_unique<BatchEntry>(*this));
    pending_ = requests.size() + 1;  // one for this function
    for (std::size_t i = 0; i < requests.size(); ++i) {
      if (too_large_ && requests[i] && requests[i]->id)
        entries_[i]->on_result(fail(Errc::cancelled,
                                    "not run: the responses of this batch already exceed the size limit; "
                                    "send this request in another batch"));
      else
        start_call(*entries_[i], std::move(requests[i]));
    }
    if (pending_ > 1) exchange_.set_listener(this);
    finish_one();
  }

  void write(BatchEntry& entry, Result<Value> outcome) {
    const Result<Value> result =
        outcome ? std::move(outcome) : fail(report(entry, std::move(outcome.error())));
    entry.done = true;
    if (!entry.notification && !too_large_) {
      entry.response.clear();  // of a part, if there was no memory for the rest
      if (result)
        write_result(entry.shape, *result, entry.id, {}, entry.response);
      else
        write_error(entry.shape, error_object(result.error(), "/rpc", call_options_.trace), entry.id,
                    entry.response);
      bytes_ += entry.response.size() + 1;
      if (bytes_ > api_.settings.result_limit) cancel_rest();
    }
    if (result && single_) append_ran_on_headers(api_, entry, ran_on_headers_);
  }
  /// An exception must not leave it: the caller would go on with a destroyed object.
  void finish_one() noexcept {
    if (--pending_ > 0) return;
    const std::unique_ptr<JsonRpcBatch> self(this);
    try {
      respond();
    } catch (const std::bad_alloc&) {
      respond_error(result_without_memory(out_of_memory()));
    }
  }
  void on_client_disconnected() override {
    ++pending_;  // keeps this object alive during the loop
    for (const auto& entry : entries_)
      if (!entry->done) api_.rpc.cancel(*entry);
    finish_one();
  }
  [[nodiscard]] const ClientName& client() const { return client_; }

 private:
  /// Logs the error, and returns what the caller may see of it.
  Error report(const BatchEntry& entry, Error error) {
    const std::string_view path = entry.path.empty() ? "/rpc" : std::string_view(entry.path);
    const FailedCall call{caller_->role, path.substr(0, path.find_first_of("/.")), path, call_options_.trace};
    if (std::optional<Error> hidden = hide_exception(api_, call, error)) return *std::move(hidden);
    log_internal_error(api_, path, error, call_options_.trace);
    return error;
  }
  void start_call(BatchEntry& entry, Result<Envelope> request) {
    if (request && single_ && is_plain(*request)) entry.shape = EnvelopeShape::plain;
    if (request) request = checked(*std::move(request), entry.shape);
    if (request && request->id) entry.id = EnvelopeId::of(*request);
    if (!request) return entry.on_result(fail(request.error()));
    entry.notification = !request->id.has_value();
    entry.path = request->method->as_string();
    const Result<MethodPath> path = MethodPath::parse(entry.path);
    if (!path) return entry.on_result(fail(Errc::method_not_found, path.error().message()));
    CallRequest call;
    call.path = *path;
    if (request->params) call.params = *std::move(request->params);
    call.caller = caller_;
    call.options = call_options_;
    if (request->target) call.target = request->target->as_string();
    if (request->timeout_ms) call.options.timeout_ns = request->timeout_ms->as_int() * 1'000'000;
    api_.rpc.call(std::move(call), entry);
  }
  /// Drops all responses and cancels the other calls. Notifications continue: they have no response.
  void cancel_rest() {
    too_large_ = true;
    ++api_.limit_hits.result;
    for (const auto& entry : entries_) empty_buffer(entry->response, 0);
    for (const auto& entry : entries_)
      if (!entry->done && !entry->notification) api_.rpc.cancel(*entry);
  }
  static Result<Envelope> checked(Envelope envelope, EnvelopeShape shape) {
    if (!envelope.jsonrpc && shape == EnvelopeShape::v2)
      return fail(Errc::invalid_request, "jsonrpc: must be \"2.0\"");
    if (auto valid = check_envelope(envelope); !valid) return fail(std::move(valid.error()));
    if (!envelope.method) return fail(Errc::invalid_request, "method: missing; name it as service/method");
    if (envelope.params && envelope.params->is_null())
      return fail(Errc::invalid_request,
                  "params: expected an object or an array; leave it out if there are none");
    return envelope;
  }

  void respond() {
    api_.response_headers.clear();
    api_.response_body.clear();
    if (too_large_) return respond_too_large();
    for (const auto& entry : entries_) {
      if (entry->notification) continue;
      api_.response_body += api_.response_body.empty() ? (single_ ? "" : "[") : ",";
      api_.response_body += entry->response;
    }
    if (!api_.response_body.empty() && !single_) api_.response_body += ']';
    if (const std::size_t size = api_.response_body.size(); !exchange_.has_room(size))
      return respond_error(result_without_memory(MemoryBudget::process().refuse(size)));
    send(api_.response_body.empty() ? 204 : 200);
  }
  void respond_too_large() {
    const std::string limit = std::to_string(api_.settings.result_limit / (1024 * 1024)) + " MiB";
    respond_error(Error(Errc::too_large,
                        single_ ? "the result is larger than " + limit
                                : "the responses of this batch are larger than " + limit + " in total"));
  }
  /// One error instead of all responses.
  void respond_error(const Error& error) {
    for (const auto& entry : entries_) std::string().swap(entry->response);
    api_.response_headers.clear();
    empty_buffer(api_.response_body);
    write_error(EnvelopeShape::v2, error_object(error, "/rpc", call_options_.trace),
                single_ ? entries_.front()->id : EnvelopeId{}, api_.response_body);
    send(200);
  }
  void send(int status) {
    exchange_.set_listener(nullptr);
    api_.response_headers += ran_on_headers_;
    append_trace_header(call_options_.trace, api_.response_headers);
    record_response(api_, route_, status, call_options_.trace, "POST /rpc", started_);
    send_response(api_, exchange_, gzip_,
                  {.status = status,
                   .content_type = status == 204 ? std::string_view{} : std::string_view("application/json"),
                   .body = api_.response_body});
  }

  ApiContext& api_;
  HttpExchange& exchange_;
  const Route* route_;
  ClientName client_;
  CallerPtr caller_;
  const CallOptions call_options_;
  Instant started_;
  bool single_, gzip_;
  std::vector<std::unique_ptr<BatchEntry>> entries_;
  std::size_t pending_ = 0;
  std::size_t bytes_ = 0;       // of the responses so far
  std::string ran_on_headers_;  // only for a single request
  bool too_large_ = false;      // the size limit was exceeded
};

void BatchEntry::on_result(Result<Value> result) {
  batch_.write(*this, std::move(result));
  batch_.finish_one();
}

std::string BatchEntry::peer() const { return batch_.client().text(); }

/// 400 with one error for the whole body, which holds no request that could be handled alone.
void refuse_all(ApiContext& api, const Request& request, HttpExchange& exchange, const Error& error) {
  api.response_headers.clear();
  api.response_body.clear();
  write_error(EnvelopeShape::v2, error_object(error, "/rpc", request.trace), {}, api.response_body);
  append_trace_header(request.trace, api.response_headers);
  record_response(api, request.route, 400, request.trace, "POST /rpc", request.started);
  exchange.respond({.status = 400, .headers = api.response_headers, .body = api.response_body});
}

void json_rpc(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (!request.headers.target.empty() || !request.headers.timeout.empty())
    return refuse_all(
        api, request, exchange,
        Error(Errc::invalid_request,
              "X-P2P-Target and X-P2P-Timeout are for /rpc/{service}/{method}; here set the members "
              "target and timeout_ms of each request"));
  const std::string_view body = request.http.body;
  const auto first = body.find_first_not_of(" \t\r\n");
  std::vector<Result<Envelope>> requests;
  const bool single = first != body.npos && body[first] == '{';
  if (single) {
    Result<Envelope> envelope = read_envelope(body, api.settings.json);
    if (!envelope && envelope.error().code() == Errc::parse_error)
      return refuse_all(api, request, exchange, envelope.error());
    requests.push_back(std::move(envelope));
  } else {
    auto batch = read_batch(body, api.settings.batch_limit, api.settings.json);
    if (!batch && batch.error().detail().find("limit") != nullptr) ++api.limit_hits.batch;
    if (!batch) return refuse_all(api, request, exchange, batch.error());
    requests = *std::move(batch);
    if (auto allowed = check_request_rate(api, request, requests.size()); !allowed)
      return respond_error(api, request, exchange, allowed.error());
  }
  (new JsonRpcBatch(api, request, exchange, single))->run(std::move(requests));  // deletes itself
}

}  // namespace

std::vector<Route> json_rpc_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/rpc", .handler = &json_rpc, .policy = policies::call,
       .doc = {.id = "callJsonRpc", .tag = "Calls", .summary = "JSON-RPC 2.0",
               .description = "Accepts single requests, notifications, and batches of up to 100 requests. "
                              "The HTTP status is 200 even if calls fail.",
               .body = R"({"anyOf": [{"$ref": "#/components/schemas/JsonRpcRequest"}, {"type": "array",
                 "minItems": 1, "items": {"$ref": "#/components/schemas/JsonRpcRequest"}}]})",
               .example = R"({"jsonrpc": "2.0", "method": "system/ping", "id": 1})",
               .response = R"({"anyOf": [{"$ref": "#/components/schemas/JsonRpcResponse"}, {"type": "array",
                 "items": {"$ref": "#/components/schemas/JsonRpcResponse"}}]})",
               .other_statuses = {{204, "The request contained only notifications"}}}},
  };
  // clang-format on
}

}  // namespace p2p
