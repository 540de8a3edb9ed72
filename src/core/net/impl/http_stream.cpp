// HttpConnection: streamed responses. While earlier responses are incomplete, a stream's pieces are buffered
// in its exchange; after that they go directly to the output.
#include <new>
#include <utility>

#include "net/impl/http_connection.hpp"
#include "net/impl/http_exchange.hpp"

namespace p2p {

std::string& HttpConnection::output_of(Exchange& exchange) {
  return &exchange == first_ ? output_ : exchange.pending_output;
}

void HttpConnection::begin(Exchange& exchange, const HttpResponse& response) {
  exchange.is_streaming = true;
  if (exchange.dropped) return;
  ++streams_;
  update_close(exchange, response);
  context_->writer.write_head(
      output_of(exchange), response,
      exchange.http_1_0 ? HttpResponseWriter::Coding::until_close : HttpResponseWriter::Coding::chunked,
      exchange.close ? HttpResponseWriter::After::close : HttpResponseWriter::After::keep_open,
      exchange.extra_headers);
  send(exchange, response.body);
  if (!pumping_) flush_later();
}

void HttpConnection::send(Exchange& exchange, std::string_view piece) {
  if (exchange.dropped || exchange.head_only || piece.empty()) return;
  std::string& output = output_of(exchange);
  const std::size_t before = output.size();
  try {
    if (exchange.http_1_0)
      output.append(piece);
    else
      append_chunk(output, piece);
  } catch (const std::bad_alloc&) {  // without this piece the stream must not go on
    MemoryBudget::process().count_refusal();
    output.resize(before);
    exchange.head_only = true;
    context_->loop.post([self = shared_from_this()] { self->close(); });
  }
  if (!pumping_) flush_later();
}

void HttpConnection::end(Exchange& exchange, bool complete) {
  if (!exchange.dropped) {
    --streams_;
    const bool chunked = !exchange.http_1_0 && !exchange.head_only;
    if (complete && chunked) output_of(exchange).append(last_chunk);
    // The head may have announced keep-alive, but while the server stops, an open stream must not delay it.
    if (!complete || (context_->draining && exchange.next == nullptr)) exchange.close = true;
    exchange.reset_at_end = !complete && exchange.http_1_0 && !exchange.head_only;
  }
  finish(exchange);
}

std::size_t HttpConnection::queued(const Exchange& exchange) const {
  if (exchange.dropped) return 0;
  return &exchange == first_ ? output_size() : exchange.pending_output.size();
}

/// Posts a call of the handler's on_writable job, if it has one and there is room; never calls it directly.
void HttpConnection::wake_writer(Exchange& exchange) {
  if (exchange.wake_posted || exchange.dropped || !exchange.writable_callback ||
      queued(exchange) >= stream_buffer_limit)
    return;
  exchange.wake_posted = true;
  context_->loop.post([self = shared_from_this(), &exchange, use = exchange.generation] {
    if (exchange.generation != use) return;  // the exchange has ended
    exchange.wake_posted = false;
    if (!exchange.dropped && exchange.writable_callback && self->queued(exchange) < stream_buffer_limit)
      std::exchange(exchange.writable_callback, {})();
  });
}

void HttpConnection::wake_writers() {
  for (auto* exchange = first_; exchange != nullptr; exchange = exchange->next) wake_writer(*exchange);
}

void HttpConnection::notify_server_stopping() {
  // One notification may end several requests: check each again before notifying it.
  std::vector<std::pair<Exchange*, std::uint32_t>> running;
  for (auto* exchange = first_; exchange != nullptr; exchange = exchange->next)
    running.emplace_back(exchange, exchange->generation);
  for (const auto& [exchange, use] : running)
    if (exchange->generation == use && exchange->listener != nullptr)
      exchange->listener->on_server_stopping();
}

}  // namespace p2p
