// HttpConnection: lifecycle and input. http_responses.cpp has the exchanges, http_output.cpp the sending,
// http_lingering.cpp the end.
#include "net/impl/http_connection.hpp"

#include <cerrno>
#include <new>
#include <utility>

#include <sys/socket.h>

#include "net/impl/http_exchange.hpp"

namespace p2p {
HttpConnection::HttpConnection(std::shared_ptr<HttpServerContext> context, StreamSocket socket,
                               const Endpoint& client, const Endpoint& server)
    : context_(std::move(context)),
      socket_(std::move(socket)),
      client_(client),
      server_(server),
      reader_(context_->limits),
      since_(context_->loop.clock().coarse_now()),
      last_read_(since_),
      last_write_(since_) {}

bool HttpConnection::start() {
  watched_events_ = EPOLLIN;
  if (!context_->poller.add(socket_.fd(), watched_events_, *this)) return false;
  context_->add(shared_from_this(), counted_as);
  return true;
}

bool HttpConnection::may_read() const {
  if (input_ended_) return false;
  if (no_more_requests_) return may_discard();
  return running_ < context_->limits.pipelined && output_size() < context_->limits.unsent_output;
}

/// Registers for the events that matter now. While reading is paused, a disconnect is still noticed.
void HttpConnection::watch() {
  if (!socket_) return;
  std::uint32_t events = 0;
  if (may_read()) {
    events = EPOLLIN;
    if (socket_.has_buffered_input()) receive_later();
  } else if (!input_ended_) {
    events = EPOLLRDHUP;
  }
  if (waiting_for_socket_) events |= EPOLLOUT;
  if (events == watched_events_) return;
  watched_events_ = events;
  context_->poller.change(socket_.fd(), events, *this);
}

void HttpConnection::on_ready(std::uint32_t events) {
  const auto self = shared_from_this();
  if ((events & EPOLLIN) != 0 && may_read()) {
    if (!context_->is_over_buffer_limit()) receive();  // else later: a connection is about to be closed
  } else if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
    close();
  } else if ((events & EPOLLRDHUP) != 0) {
    end_of_input();
  }
  if ((events & EPOLLOUT) == 0 || !socket_) return;
  waiting_for_socket_ = false;
  pump();
}

/// Looks at the first byte. False when the connection is not to be read further now.
bool HttpConnection::choose_protocol() {
  char first = 0;
  const auto count = ::recv(socket_.fd(), &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return false;
  protocol_known_ = true;
  constexpr char tls_handshake = 0x16;
  if (count == 1 && first == tls_handshake) {
    socket_ = context_->tls->accept(socket_.release());
  } else if (count == 1 && (relayed != Relayed::no || !context_->non_http_first_bytes.contains(first))) {
    refuse({Errc::tls_required, "this node accepts HTTPS only"});
    return false;
  }
  return true;
}

/// Reads what TLS has already received: the kernel does not report it again.
void HttpConnection::receive_later() {
  if (std::exchange(receive_posted_, true)) return;
  context_->loop.post([self = shared_from_this()] {
    self->receive_posted_ = false;
    if (self->socket_ && self->may_read()) self->receive();
  });
}

/// The client gets the reason, which closing at once could lose (see linger).
void HttpConnection::tls_failed() {
  ++context_->counters.rejected_tls;
  context_->log.debug("Http", "connection of {}: {}", client_.text(), socket_.error_text());
  socket_.drop_tls();
  no_more_requests_ = true;
  linger();
  watch();
}

void HttpConnection::receive() {
  const bool is_protocol_known =
      protocol_known_ || no_more_requests_ || local_peer || context_->tls == nullptr;
  if (!is_protocol_known && !choose_protocol()) return;
  std::span<char> room = context_->discarded_input;
  try {
    if (!no_more_requests_) room = reader_.prepare();
  } catch (const std::bad_alloc&) {
    return refuse(
        {Errc::overloaded,
         "the node does not have enough memory for the body of the request; try again in a few seconds"});
  }
  const auto count = socket_.read(room);
  if (count < 0 && errno == EPROTO) return tls_failed();
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (count < 0) return close();
  if (count == 0) return end_of_input();
  const auto size = static_cast<std::size_t>(count);
  context_->counters.bytes_in += size;
  last_read_ = context_->loop.clock().coarse_now();
  if (no_more_requests_) return discard(size);
  reader_.commit(size);
  pump();
}

/// End of input counts as a disconnect: running requests are cancelled, but complete responses are still
/// sent.
void HttpConnection::end_of_input() {
  input_ended_ = no_more_requests_ = true;
  continue_pending_ = false;
  drop_exchanges();
  flush();
  if (output_size() == 0) close();
  watch();
}

/// Does everything that is possible now: passes requests to the handler, sends responses, requests more
/// input.
void HttpConnection::pump() {
  pumping_ = true;
  bool more = true;
  while (more) {
    more = dispatch_complete_requests();
    flush();
    more = more && !waiting_for_socket_;
  }
  pumping_ = false;
  if (no_more_requests_) reader_.stop();
  update_phase();
  // If requests are completed at once and the client reads, nothing is buffered.
  if (counted_buffered_ > 0 || waiting_for_socket_ || first_ != nullptr || reader_.extra_memory() > 0)
    update_buffered();
  watch();
  if (streams_ > 0) wake_writers();
}

void HttpConnection::update_buffered() {
  std::size_t held = socket_ ? output_size() + reader_.extra_memory() : 0;
  for (const auto* exchange = first_; exchange != nullptr; exchange = exchange->next)
    held += exchange->pending_output.size();
  context_->update_buffered(counted_buffered_, held);
  counted_buffered_ = held;
}

/// True when it stopped because too much output is waiting.
bool HttpConnection::dispatch_complete_requests() {
  using Event = HttpRequestReader::Event;
  const auto& limits = context_->limits;
  while (socket_ && !no_more_requests_ && running_ < limits.pipelined) {
    if (output_size() >= limits.unsent_output) return true;
    switch (reader_.next()) {
      case Event::need_more: return false;
      case Event::need_body_limit: update_body_limit(); break;
      case Event::send_continue: send_continue(); break;
      case Event::request: dispatch_request(); break;
      case Event::refused: refuse(reader_.refusal()); break;
      case Event::not_http: handle_non_http(); break;
    }
  }
  return false;
}

void HttpConnection::handle_non_http() {
  const std::string_view read = reader_.unread();
  // Those who take over such a connection use its socket without TLS.
  if (socket_.is_tls() || context_->non_http_first_bytes.find(read.front()) == std::string::npos) {
    ++context_->counters.rejected_not_http;
    return close();
  }
  detach(context_->non_http_handler);
}

/// Removes the connection from the server and passes it on, with the input that belongs to no request.
void HttpConnection::detach(RawConnectionHandler take) {
  RawConnection leaving{{}, client_, std::string(reader_.unread())};
  context_->poller.remove(socket_.fd(), *this);
  leaving.socket = std::move(socket_);
  no_more_requests_ = true;
  const auto self = context_->remove(*this, counted_as);
  take(std::move(leaving));
}

/// The new connection has the origin of this one, and so the same rights and limits.
ConnectionReuse HttpConnection::reuse_later() const {
  const auto adopt = [weak = std::weak_ptr(context_), client = client_, server = server_, kind = relayed,
                      counted = counted_as](StreamSocket socket, std::string_view read) {
    const auto context = weak.lock();
    if (context == nullptr || context->draining) return;
    if (!context->limiter->limit_reached(counted, context->limits).empty()) return;
    const auto connection = std::make_shared<HttpConnection>(context, std::move(socket), client, server);
    connection->relayed = kind;
    connection->counted_as = counted;
    if (connection->start()) connection->resume(read);
  };
  return [&loop = context_->loop, adopt](StreamSocket socket, std::string read) {
    loop.post([adopt, socket = std::move(socket), read = std::move(read)]() mutable {
      adopt(std::move(socket), read);
    });
  };
}

void HttpConnection::resume(std::string_view read) {
  protocol_known_ = true;
  while (!read.empty()) {
    const std::span<char> room = reader_.prepare();
    const std::size_t count = read.copy(room.data(), room.size());
    reader_.commit(count);
    read.remove_prefix(count);
  }
  pump();
}

HttpRequest HttpConnection::request() const {
  const auto& head = reader_.head();
  HttpRequest request;
  request.method = head.method;
  request.target = head.target;
  request.path = head.path;
  request.query = head.query;
  request.body = reader_.body();
  request.oversized = reader_.oversized();
  request.client = &client_;
  request.relayed = relayed;
  request.server = &server_;
  request.local_peer = local_peer ? &*local_peer : nullptr;
  request.tls = socket_.tls_peer();
  request.fields = head.fields;
  return request;
}

void HttpConnection::update_body_limit() { reader_.set_body_limit(context_->handler.body_limit(request())); }

void HttpConnection::send_continue() {
  if (first_ != nullptr) {
    continue_pending_ = true;  // sent after the responses to earlier requests
  } else {
    output_.append("HTTP/1.1 100 Continue\r\n\r\n");
  }
}

void HttpConnection::dispatch_request() {
  const auto& head = reader_.head();
  auto& exchange = acquire_exchange();
  exchange.head_only = head.method == "HEAD";
  exchange.http_1_0 = head.http_1_0;
  exchange.close = !head.keep_alive || head.http_1_0 || reader_.oversized();
  no_more_requests_ = exchange.close;
  ++context_->counters.requests;
  if (reader_.oversized()) {
    ++context_->counters.rejected_limit;
    ++context_->counters.over_body;
    context_->log_limit_hit(Errc::too_large, client_name(),
                            "the request was refused because the body exceeds its limit (http.max_body, "
                            "unless the method or route has its own)");
  }
  try {
    context_->handler.on_request(request(), exchange);
  } catch (const std::bad_alloc&) {
    refuse_for_memory(exchange);
  }
  // Usually completed within the call. Otherwise the exchange keeps the connection alive.
  if (exchange.state == Exchange::State::running) exchange.connection_ref = shared_from_this();
  reader_.pop();
}

/// The handler has stopped halfway. If something already waits for the request's end, only closing ends it.
void HttpConnection::refuse_for_memory(Exchange& exchange) {
  if (exchange.state != Exchange::State::running) return;
  if (exchange.listener != nullptr || exchange.is_streaming) return close();
  if (!exchange.dropped) write_refusal(exchange, out_of_memory());
  finish(exchange);
}

void HttpConnection::update_phase() {
  const auto phase = reader_.phase();
  if (phase == phase_ && !std::exchange(responded_, false)) return;
  phase_ = phase;
  since_ = context_->loop.clock().coarse_now();
}

std::optional<HttpRefusal> HttpConnection::timeout_refusal(Instant now) const {
  const auto& limits = context_->limits;
  const auto age = now - since_;
  if (phase_ == HttpRequestReader::Phase::head) {
    if (age >= limits.header_timeout)
      return HttpRefusal{
          Errc::request_timeout,
          "the request's headers took too long to arrive; check the network, and send the request again"};
  } else if (phase_ == HttpRequestReader::Phase::body) {
    if (now - last_read_ >= limits.body_timeout)
      return HttpRefusal{Errc::request_timeout,
                         "the rest of the request's body did not arrive in time; check the network, and send "
                         "the request again"};
    const auto least = static_cast<double>(limits.body_rate) * seconds(age);
    if (age >= std::chrono::seconds(5) && static_cast<double>(reader_.body_received()) < least) {
      return HttpRefusal{Errc::request_timeout, "the body arrived too slowly"};
    }
  }
  return std::nullopt;
}

void HttpConnection::sweep(Instant now) {
  if (lingering_) {
    if (!may_linger(now)) close();
  } else if (socket_.is_handshaking()) {
    if (now - since_ >= context_->limits.header_timeout) close();
  } else if (waiting_for_socket_) {
    const bool stream = first_ != nullptr && first_->is_streaming;
    if (now - last_write_ < (stream ? context_->limits.stream_timeout : context_->limits.body_timeout))
      return;
    ++context_->counters.rejected_timeout;
    context_->log_limit_hit(Errc::request_timeout, client_name(),
                            "the client does not read its responses, so its connection was closed");
    close();
  } else if (output_size() > 0 || running_ > 0 || no_more_requests_) {
    return;
  } else if (phase_ == HttpRequestReader::Phase::idle) {
    if (now - since_ >= context_->limits.idle_timeout) close();
  } else if (const auto refusal = timeout_refusal(now)) {
    refuse(*refusal);
  }
}

void HttpConnection::drain() {
  notify_server_stopping();
  if (running_ > 0 || output_size() > 0 || no_more_requests_ || phase_ != HttpRequestReader::Phase::idle)
    return;
  if (!socket_.is_readable()) close();  // else a request has arrived: respond to it, then close
}

}  // namespace p2p
