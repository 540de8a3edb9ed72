#include "net/http_client/http_client_connection.hpp"

#include <optional>
#include <utility>

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/memory/empty_buffer.hpp"
#include "net/impl/async_socket.hpp"
#include "net/impl/http_response_parser.hpp"

namespace p2p {
namespace {

// The caller closes the connection when it has waited long enough; Linux gives up after about two minutes.
constexpr std::chrono::minutes connect_timeout{3};

/// Makes the connection fail when the other machine has acknowledged nothing for 30 s, also while it is idle.
void notice_silent_loss(const StreamSocket& socket) {
  const auto set = [&](int level, int name, int value) {
    (void)::setsockopt(socket.fd(), level, name, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 10);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 30'000);
}

}  // namespace

std::string_view HttpResponseHead::field(std::string_view name) const {
  std::string_view rest = fields;
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find("\r\n"));
    rest.remove_prefix(line.size() + 2);
    if (line.size() >= name.size() + 2 && line.starts_with(name) && line[name.size()] == ':')
      return line.substr(name.size() + 2);
  }
  return {};
}

/// The connection. Each pending operation holds it together with the number of the connection it was started
/// on: operations of a connection that has since been closed are ignored.
struct HttpClientConnection::Impl : std::enable_shared_from_this<Impl> {
  Impl(Loop& loop_in, ServerAddress server_in) : loop(loop_in), server(std::move(server_in)) {}

  void start_request(const HttpClientRequest& new_request, HttpResponseListener& new_listener) {
    listener = &new_listener;
    reading = Reading::running;
    request.clear();
    const std::string host = !new_request.host.empty()    ? std::string(new_request.host)
                             : server.socket_path.empty() ? server.text()
                                                          : "localhost";
    fmt::format_to(std::back_inserter(request), "{} {} HTTP/1.1\r\nHost: {}\r\n{}", new_request.method,
                   new_request.target, host, new_request.headers);
    if (!new_request.body.empty() || new_request.method != "GET")
      fmt::format_to(std::back_inserter(request), "Content-Length: {}\r\n", new_request.body.size());
    request += "\r\n";
    request += new_request.body;
    parser.emplace(new_listener);
    if (new_request.method.empty()) {
      request.clear();
      drop();  // only a new connection shows that the server can be reached
    }
    // If an idle connection is readable, the server has closed it, or sent something unrequested.
    if (socket != nullptr && socket->socket().is_readable()) drop();
    if (socket != nullptr) return send();
    connect();
  }

  void connect() {
    buffer.consume(buffer.size());
    connect_to(loop, server, connect_timeout,
               [self = shared_from_this(), number = connection_number](Result<StreamSocket> connected) {
                 if (number != self->connection_number) return;
                 if (!connected) return self->finish(fail(connected.error()));
                 if (self->server.tls != nullptr) notice_silent_loss(*connected);
                 self->socket = std::make_shared<AsyncSocket>(self->loop, *std::move(connected));
                 self->send();
               });
  }

  void send() {
    if (request.empty()) return std::exchange(listener, nullptr)->on_response_end({});
    socket->write_all(request, [self = shared_from_this()] {
      empty_buffer(self->request);
      self->read();
    });
  }

  void read() {
    if (reading == Reading::pausing) {
      reading = Reading::paused;
      return;
    }
    socket->read_some(buffer, 16 * 1024,
                      [self = shared_from_this()](std::ptrdiff_t count) { self->on_read(count); });
  }

  void on_read(std::ptrdiff_t count) {
    const std::string cause = count < 0 ? socket->socket().error_text() : "the connection was closed";
    if (count > 0) buffer.commit(static_cast<std::size_t>(count));
    const auto number = connection_number;
    const HttpResponseParser::State state =
        count > 0 ? parser->feed(buffer) : parser->end_of_input(count == 0);
    if (number != connection_number) return;  // a callback has closed the connection
    switch (state) {
      case HttpResponseParser::State::more:
        return count > 0 ? read() : finish(fail(unreachable(server.text(), cause)));
      case HttpResponseParser::State::broken:
        return finish(fail(Errc::parse_error,
                           fmt::format("invalid HTTP response from {}: {}", server.text(), parser->error())));
      case HttpResponseParser::State::complete: return finish({});
    }
  }

  void finish(Result<void> end) {
    if (!end || !parser->keeps_alive() || !buffer.empty()) drop();
    const auto self = shared_from_this();
    if (HttpResponseListener* notified = std::exchange(listener, nullptr))
      notified->on_response_end(std::move(end));
  }

  void drop() {
    ++connection_number;
    reading = Reading::running;
    if (socket != nullptr) std::exchange(socket, nullptr)->close();
  }

  Loop& loop;
  const ServerAddress server;
  std::shared_ptr<AsyncSocket> socket;  // null: not connected
  HttpResponseListener* listener = nullptr;
  std::string request;
  ByteBuffer buffer;
  std::optional<HttpResponseParser> parser;
  unsigned connection_number = 0;
  enum class Reading { running, pausing, paused } reading = Reading::running;
};

HttpClientConnection::HttpClientConnection(Loop& loop, ServerAddress server)
    : impl_(std::make_shared<Impl>(loop, std::move(server))) {}

HttpClientConnection::~HttpClientConnection() { close(); }

void HttpClientConnection::send(const HttpClientRequest& request, HttpResponseListener& listener) {
  impl_->start_request(request, listener);
}

void HttpClientConnection::pause() {
  if (impl_->reading == Impl::Reading::running) impl_->reading = Impl::Reading::pausing;
}

void HttpClientConnection::resume() {
  if (std::exchange(impl_->reading, Impl::Reading::running) == Impl::Reading::paused) impl_->read();
}

StreamSocket HttpClientConnection::release() {
  if (impl_->socket == nullptr || impl_->socket->socket().is_readable()) return {};
  StreamSocket socket = std::exchange(impl_->socket, nullptr)->release();
  const int never = 0;  // the new owner's peer may stop reading for any time
  (void)::setsockopt(socket.fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &never, sizeof never);
  return socket;
}

void HttpClientConnection::close() {
  impl_->listener = nullptr;
  if (impl_->parser) impl_->parser->stop();
  impl_->drop();
}

}  // namespace p2p
