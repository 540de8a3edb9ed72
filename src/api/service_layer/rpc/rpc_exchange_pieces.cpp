// RpcExchange: streamed responses.
#include <algorithm>
#include <cmath>
#include <new>

#include "base/memory/empty_buffer.hpp"
#include "base/memory/memory_budget.hpp"
#include "service_layer/problem.hpp"
#include "service_layer/rpc/rpc_exchange.hpp"

namespace p2p {

void RpcExchange::items_ready() {
  if (done_) return;
  in_call_ = true;
  send_items();
  in_call_ = false;
  if (done_) return pool_.release(*this);
  if (!has_room()) continue_when_writable();
}

void RpcExchange::send_items() {
  Value item;
  while (!done_ && has_room() && api_.rpc.take_item(*this, item))
    if (!notification) write_item(item);
}

void RpcExchange::continue_when_writable() {
  exchange_->on_writable([this] {
    write_pending_progress();
    items_ready();
  });
}

void RpcExchange::write_item(const Value& item) {
  write_pending_progress();
  api_.response_body.clear();
  begin_piece(format_, "item", api_.response_body);
  try {
    api_.response_body += R"({"item":)";
    json::write(item, api_.response_body);
    api_.response_body += '}';
    end_piece(format_, api_.response_body);
    if (api_.response_body.size() <= api_.settings.result_limit) return send_piece();
    failure_ = result_too_large();
  } catch (const std::bad_alloc&) {
    failure_ = out_of_memory();
  }
  api_.rpc.cancel(*this);
}

/// Sends in the next loop turn: the method may report again before, and only the latest report counts.
void RpcExchange::progressed(double value, std::string_view text) {
  if (!std::isfinite(value)) return;  // JSON has no such number
  progress_ = std::clamp(value, 0.0, 1.0);
  progress_text_ = shorten_progress_text(text);
  if (std::exchange(progress_pending_, true)) return;
  api_.runner.executor().post([this, use = use_count_] {
    if (use != use_count_ || done_ || !progress_pending_) return;
    if (has_room())
      write_pending_progress();
    else
      continue_when_writable();
  });
}

void RpcExchange::write_pending_progress() {
  if (!progress_pending_) return;
  api_.response_body.clear();
  write_progress();
  send_piece();
}

void RpcExchange::write_progress() {
  progress_pending_ = false;
  begin_piece(format_, "progress", api_.response_body);
  api_.response_body += R"({"progress":{"value":)";
  json::write(Value(progress_), api_.response_body);
  api_.response_body += R"(,"text":)";
  json::write_string(progress_text_, api_.response_body);
  api_.response_body += "}}";
  end_piece(format_, api_.response_body);
}

void RpcExchange::send_piece() {
  if (stream_begun_) return exchange_->send(api_.response_body);
  stream_begun_ = true;
  api_.response_headers.clear();
  append_ran_on_headers(api_, *this, api_.response_headers);
  append_trace_header(trace_, api_.response_headers);
  api_.response_headers += "X-Accel-Buffering: no\r\n";
  exchange_->begin({.content_type = content_type_of(format_),
                    .headers = api_.response_headers,
                    .body = api_.response_body});
}

/// The envelope, preceded by pending progress. If nothing was sent before, it is an ordinary response.
void RpcExchange::send_last_piece(const Result<Value>& result) {
  if (progress_pending_) write_progress();
  const std::size_t before = api_.response_body.size();
  begin_piece(format_, "result", api_.response_body);
  if (result)
    write_ok(*result);
  else
    (void)write_failure(result.error());
  if (result && api_.response_body.size() - before > api_.settings.result_limit) {
    api_.response_body.resize(stream_begun_ ? before : 0);
    api_.response_headers.clear();
    if (!stream_begun_) return respond(write_failure(result_too_large()), ResponseFormat::json);
    begin_piece(format_, "result", api_.response_body);
    (void)write_failure(result_too_large());
  }
  end_piece(format_, api_.response_body);
  if (!stream_begun_) return respond(200, format_);
  const bool logged = api_.log.enabled(LogLevel::debug);
  record_response(api_, route_, 200, trace_, logged ? "POST " + request_path_ : std::string(), started_);
  exchange_->send(api_.response_body);
  empty_buffer(api_.response_body);
  exchange_->end();
}

}  // namespace p2p
