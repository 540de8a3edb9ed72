// HttpConnection: its exchanges. Responses may be completed in any order and are sent in the order of the
// requests.
#include <new>
#include <utility>

#include "base/memory/empty_buffer.hpp"
#include "net/impl/http_connection.hpp"
#include "net/impl/http_exchange.hpp"

namespace p2p {
namespace {

constexpr std::string_view continue_line = "HTTP/1.1 100 Continue\r\n\r\n";

/// The statuses of errors that the server itself reports; all others are the handler's.
int status_of(Errc code) {
  if (code == Errc::request_timeout) return 408;
  if (code == Errc::uri_too_long) return 414;
  if (code == Errc::headers_too_large) return 431;
  if (code == Errc::overloaded) return 503;
  if (code == Errc::too_large) return 413;
  return 400;
}

Tally& counter_of(Errc code, HttpCounters& counters) {
  if (code == Errc::request_timeout) return counters.rejected_timeout;
  if (code == Errc::overloaded) return counters.rejected_full;
  if (code == Errc::invalid_request) return counters.rejected_framing;
  if (code == Errc::tls_required) return counters.rejected_tls;
  return counters.rejected_limit;
}

}  // namespace

HttpConnection::~HttpConnection() = default;  // here, where Exchange is complete

HttpConnection::Exchange& HttpConnection::acquire_exchange() {
  if (free_ == nullptr) {
    exchanges_.push_back(std::make_unique<Exchange>(*this));
    free_ = exchanges_.back().get();
  }
  auto& exchange = *std::exchange(free_, free_->next);
  exchange.next = nullptr;
  exchange.extra_headers = {};
  exchange.state = Exchange::State::running;
  exchange.head_only = exchange.close = exchange.dropped = exchange.http_1_0 = false;
  (first_ == nullptr ? first_ : last_->next) = &exchange;
  last_ = &exchange;
  ++running_;
  ++context_->counters.running;
  return exchange;
}

void HttpConnection::recycle_exchange(Exchange& exchange) {
  exchange.state = Exchange::State::free;
  exchange.dropped = exchange.is_streaming = exchange.reset_at_end = exchange.wake_posted = false;
  exchange.listener = nullptr;
  exchange.writable_callback = {};
  ++exchange.generation;
  exchange.next = std::exchange(free_, &exchange);
}

void HttpConnection::send_response(Exchange& exchange, const HttpResponse& response) {
  if (!exchange.dropped) write_response(exchange, response);
  finish(exchange);
}

/// The response is complete: sends it, and later ones that waited for it.
void HttpConnection::finish(Exchange& exchange) {
  // May be the last reference: destroys the connection at the end.
  const auto keep = std::move(exchange.connection_ref);
  --context_->counters.running;
  if (exchange.dropped) return recycle_exchange(exchange);
  exchange.listener = nullptr;
  exchange.state = Exchange::State::responded;
  responded_ = true;
  if (first_ == &exchange) release_finished();
  if (!pumping_) flush_later();
}

/// If the client has sent more before receiving the 101, it is unclear which protocol that belongs to:
/// respond with 400.
void HttpConnection::upgrade(Exchange& exchange, std::string_view headers, RawConnectionHandler take) {
  if (exchange.dropped) return finish(exchange);
  const bool alone = &exchange == first_ && exchange.next == nullptr && output_size() == 0;
  if (!alone || exchange.http_1_0 || exchange.head_only || exchange.close || context_->draining) {
    std::string lines;
    const auto body =
        context_->handler.error_body(Error(Errc::invalid_request,
                                           "the connection cannot be upgraded now; send the Upgrade request "
                                           "alone on a new HTTP/1.1 connection"),
                                     lines);
    return exchange.respond({.status = 400,
                             .content_type = "application/problem+json",
                             .headers = lines,
                             .body = body,
                             .close = true});
  }
  output_.append("HTTP/1.1 101 Switching Protocols\r\n").append(headers).append("\r\n");
  // What the response promises decides, so that the two cannot differ.
  upgrade_ = [take = std::move(take), reuse = headers.contains(keep_connection_header)
                                                  ? reuse_later()
                                                  : nullptr](RawConnection connection) mutable {
    connection.reuse = std::move(reuse);
    take(std::move(connection));
  };
  no_more_requests_ = true;
  finish(exchange);
}

/// Decides whether the connection closes after this response.
void HttpConnection::update_close(Exchange& exchange, const HttpResponse& response) {
  const bool drained = context_->draining && exchange.next == nullptr;
  exchange.close = exchange.close || response.close || drained;
}

/// Writes the response to the output, or keeps it until the earlier ones are complete. If there is no memory for it, it
/// is replaced by an error.
void HttpConnection::write_response(Exchange& exchange, const HttpResponse& response) {
  if (!context_->find_room(response.body.size()))
    return write_refusal(exchange, MemoryBudget::process().refuse(response.body.size()));
  update_close(exchange, response);
  std::string& output = output_of(exchange);
  const std::size_t before = output.size();
  try {
    context_->writer.write(
        output, response,
        exchange.head_only ? HttpResponseWriter::Body::omit : HttpResponseWriter::Body::send,
        exchange.close ? HttpResponseWriter::After::close : HttpResponseWriter::After::keep_open,
        exchange.extra_headers);
  } catch (const std::bad_alloc&) {
    output.resize(before);
    write_refusal(exchange, out_of_memory());
  }
}

/// The handler has had the request, so it may have had its effect.
void HttpConnection::write_refusal(Exchange& exchange, Error why) {
  why.with("sent", true);
  std::string headers;
  const std::string body = context_->handler.error_body(why, headers);
  const HttpResponse response{.status = status_of(why.code()),
                              .content_type = "application/problem+json",
                              .headers = headers,
                              .body = body};
  update_close(exchange, response);
  context_->writer.write(
      output_of(exchange), response,
      exchange.head_only ? HttpResponseWriter::Body::omit : HttpResponseWriter::Body::send,
      exchange.close ? HttpResponseWriter::After::close : HttpResponseWriter::After::keep_open,
      exchange.extra_headers);
}

/// Removes the completed exchanges at the front and sends their responses.
void HttpConnection::release_finished() {
  while (first_ != nullptr && first_->state == Exchange::State::responded) {
    auto& exchange = *std::exchange(first_, first_->next);
    --running_;
    output_.append(exchange.pending_output);
    empty_buffer(exchange.pending_output);
    const bool close = exchange.close;
    reset_at_end_ = exchange.reset_at_end;
    recycle_exchange(exchange);
    if (close) {
      last_response_written_ = no_more_requests_ = true;
      return drop_exchanges();
    }
  }
  if (first_ == nullptr && std::exchange(continue_pending_, false)) output_.append(continue_line);
  if (first_ != nullptr && first_->is_streaming)
    output_.append(
        std::exchange(first_->pending_output, {}));  // it is now the first: send what it has buffered
}

/// Sends a response that was given outside of on_request. If further ones are expected, those of one turn of
/// the loop share a write.
void HttpConnection::flush_later() {
  if (!socket_ || flush_posted_) return;
  if (running_ == 0) return pump();
  flush_posted_ = true;
  context_->loop.post([self = shared_from_this()] {
    self->flush_posted_ = false;
    if (self->socket_) self->pump();
  });
}

/// The client has disconnected, or its connection ends with an earlier response: notifies the running
/// requests, whose responses are discarded.
void HttpConnection::drop_exchanges() {
  std::vector<Exchange*> running;
  for (auto* exchange = std::exchange(first_, nullptr); exchange != nullptr;) {
    auto& dropped = *std::exchange(exchange, exchange->next);
    empty_buffer(dropped.pending_output);
    if (dropped.state == Exchange::State::responded) {
      recycle_exchange(dropped);
    } else {
      dropped.dropped = true;
      dropped.writable_callback = {};
      running.push_back(&dropped);
    }
  }
  last_ = nullptr;
  running_ = streams_ = 0;
  for (auto* exchange : running) {
    if (exchange->dropped)
      exchange->notify_client_disconnected();  // one notification may end another request
  }
}

void HttpConnection::refuse(const HttpRefusal& refusal) {
  ++counter_of(refusal.code, context_->counters);
  if (refusal.code == Errc::uri_too_long) ++context_->counters.over_request_line;
  if (refusal.code == Errc::headers_too_large) ++context_->counters.over_headers;
  if (refusal.code == Errc::too_large) ++context_->counters.over_body;
  context_->log_limit_hit(refusal.code, client_name(), refusal.detail);
  no_more_requests_ = true;
  auto& exchange = acquire_exchange();
  std::string headers;
  const auto body = context_->handler.error_body(Error(refusal.code, std::string(refusal.detail)), headers);
  exchange.respond({.status = status_of(refusal.code),
                    .content_type = "application/problem+json",
                    .headers = headers,
                    .body = body,
                    .close = true});
}

void HttpConnection::reject_new_connection(Errc code, std::string_view detail) { refuse({code, detail}); }

}  // namespace p2p
