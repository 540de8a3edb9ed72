#include "service_layer/rpc/rpc_exchange.hpp"

#include <fmt/format.h>

#include "base/memory/memory_budget.hpp"
#include "model/error_table.hpp"
#include "model/failure_rule.hpp"
#include "model/may_have_run.hpp"
#include "service_layer/http/gzip.hpp"
#include "service_layer/problem.hpp"
#include "service_layer/rpc/hidden_exception.hpp"

namespace p2p {

RpcExchange& RpcExchanges::acquire() {
  if (free_.empty()) {
    all_.push_back(std::make_unique<RpcExchange>(api_, *this));
    free_.reserve(all_.capacity());
    return *all_.back();
  }
  RpcExchange* exchange = free_.back();
  free_.pop_back();
  return *exchange;
}

void RpcExchange::bind(const Request& request, HttpExchange& exchange) {
  exchange_ = &exchange;
  route_ = request.route;
  client_ = request.http.client_name();
  trace_ = request.trace;
  started_ = request.started;
  request_path_ = request.http.path;
  gzip_ = accepts_gzip(request.headers.accept_encoding);
  style = ResponseStyle::envelope;
  shape = EnvelopeShape::plain;
  id = {};
  notification = meta = done_ = false;
  call_started_ = {};
  format_ = ResponseFormat::json;
  stream_begun_ = progress_pending_ = wants_items = false;
  listener = nullptr;
  ran_on.clear();
  age_ns = -1;
  failure_.reset();
  ++use_count_;
}

void RpcExchange::set_format(ResponseFormat format) {
  wants_items =
      notification || format != ResponseFormat::json;  // a notification reads the items to drop them
  if (notification || format == ResponseFormat::json) return;
  format_ = format;
  listener = this;
}

void RpcExchange::run(CallRequest request) {
  if (meta) call_started_ = api_.clock.now();
  caller_role_ = request.caller->role;
  service_ = request.path.service;
  in_call_ = true;
  api_.rpc.call(std::move(request), *this);
  in_call_ = false;
  if (done_) return pool_.release(*this);
  watching_ = true;
  exchange_->set_listener(this);
}

void RpcExchange::refuse(const Error& error) {
  in_call_ = true;
  on_result(fail(with_may_have_run(error, false)));
  in_call_ = false;
  pool_.release(*this);
}

void RpcExchange::on_result(Result<Value> result) {
  if (failure_) result = fail(*std::exchange(failure_, std::nullopt));
  if (std::exchange(watching_, false)) exchange_->set_listener(nullptr);  // before the response ends it
  api_.response_body.clear();
  api_.response_headers.clear();
  if (format_ != ResponseFormat::json && (stream_begun_ || result)) {
    send_last_piece(result);
  } else {
    int status = 200;
    if (!result)
      status = write_failure(result.error());
    else
      write_ok(*result);
    if (result && api_.response_body.size() > api_.settings.result_limit) {
      api_.response_body.clear();
      status = write_failure(result_too_large());
    } else if (result && !exchange_->has_room(api_.response_body.size())) {
      const Error why = result_without_memory(MemoryBudget::process().refuse(api_.response_body.size()));
      api_.response_body.clear();
      api_.response_headers.clear();
      status = write_failure(why);
    }
    respond(status, ResponseFormat::json);
  }
  finish();
}

Error RpcExchange::result_too_large() {
  ++api_.limit_hits.result;
  return {Errc::too_large,
          "the result is larger than " + std::to_string(api_.settings.result_limit / (1024 * 1024)) + " MiB"};
}

void RpcExchange::finish() {
  done_ = true;
  if (!in_call_) pool_.release(*this);
}

void RpcExchange::write_ok(const Value& result) {
  if (style == ResponseStyle::local_call) {
    api_.response_body += R"({"result":)";
    json::write(result, api_.response_body);
    api_.response_body += R"(,"success":true})";
  } else if (!notification) {
    std::string extra = meta ? meta_text() : std::string();
    if (stream_begun_ && reported_failure)  // too late for the header
      extra.append(R"(,"outcome":")").append(failed_outcome).append("\"");
    write_result(shape, result, id, extra, api_.response_body);
  }
  append_ran_on_headers(api_, *this, api_.response_headers);
}

void append_ran_on_headers(const ApiContext& api, const RpcCall& call, std::string& headers) {
  if (call.reported_failure) headers.append("P2P-Outcome: ").append(failed_outcome).append("\r\n");
  if (call.ran_on.empty() && call.age_ns < 0) {
    headers += api.ran_here_headers;
    return;
  }
  headers.append("X-P2P-Node: ").append(call.ran_on.empty() ? api.settings.self.node_id : call.ran_on);
  if (call.age_ns < 0)
    headers += "\r\nX-P2P-Path: remote\r\n";
  else
    headers.append("\r\nX-P2P-Path: cache\r\nAge: ")
        .append(std::to_string(call.age_ns / 1'000'000'000))
        .append("\r\n");
}

int RpcExchange::write_failure(const Error& failure) {
  const std::optional<Error> hidden =
      hide_exception(api_, {caller_role_, service_, request_path_, trace_}, failure);
  const Error& error = hidden ? *hidden : failure;
  if (!hidden) log_internal_error(api_, request_path_, error, trace_);
  append_error_headers(error, api_.response_headers);
  asks_to_repeat_ = error.code() == Errc::overloaded && !may_have_run(error).has_value();
  if (style == ResponseStyle::local_call) {
    api_.response_body += R"({"error":)";
    json::write(error_object(error, request_path_, trace_), api_.response_body);
    api_.response_body += R"(,"success":false})";
  } else {
    write_error(shape, error_object(error, request_path_, trace_), id, api_.response_body);
  }
  return error_entry(error.code()).http_status;
}

void RpcExchange::respond(int status, ResponseFormat body_format) {
  const bool empty = notification;  // JSON-RPC 2.0: 204 without a body, even after an error
  append_trace_header(trace_, api_.response_headers);
  if (call_started_ != Instant{})
    fmt::format_to(std::back_inserter(api_.response_headers), "Server-Timing: exec;dur={:.3f}\r\n",
                   p2p::milliseconds(api_.clock.now() - call_started_));
  const bool logged = api_.log.enabled(LogLevel::debug);
  record_response(api_, route_, empty ? 204 : status, trace_,
                  logged ? "POST " + request_path_ : std::string(), started_);
  send_response(api_, *exchange_, gzip_,
                {.status = empty ? 204 : status,
                 .content_type = empty ? std::string_view{} : content_type_of(body_format),
                 .body = empty ? std::string_view{} : std::string_view(api_.response_body),
                 .asks_to_repeat = std::exchange(asks_to_repeat_, false)});
}

std::string RpcExchange::meta_text() const {
  std::string text = ",\"meta\":";
  json::write(Value{{"node_id", ran_on.empty() ? api_.settings.self.node_id : ran_on},
                    {"path", age_ns >= 0      ? "cache"
                             : ran_on.empty() ? "local"
                                              : "remote"},
                    {"cached", age_ns >= 0},
                    {"age_ms", std::max<std::int64_t>(0, age_ns) / 1'000'000},
                    {"trace_id", trace_text(trace_)}},
              text);
  return text;
}

}  // namespace p2p
