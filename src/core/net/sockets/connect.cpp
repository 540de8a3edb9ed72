#include "net/sockets/connect.hpp"

#include <cerrno>
#include <cstring>
#include <memory>
#include <system_error>

#include <fmt/format.h>
#include <sys/un.h>

#include <boost/asio/basic_stream_socket.hpp>

#include "net/impl/async_socket.hpp"
#include "net/sockets/socket_stand_in.hpp"

namespace p2p {
namespace {

namespace asio = boost::asio;
using Code = boost::system::error_code;

/// One connection attempt, kept alive by its pending socket operation and its timer.
class ConnectAttempt : public std::enable_shared_from_this<ConnectAttempt> {
 public:
  ConnectAttempt(Loop& loop, ServerAddress server, ConnectCallback done)
      : loop_(loop), server_(std::move(server)), tcp_(loop.native().io), done_(std::move(done)) {}

  void start(std::chrono::milliseconds timeout) {
    timer_ = loop_.post_at(loop_.clock().now() + timeout, [self = shared_from_this(), timeout] {
      self->end(fail(Errc::timeout,
                     fmt::format("{} did not answer within {} ms", self->server_.text(), timeout.count())));
    });
    if (server_.dial)
      return server_.dial(
          loop_, server_.socket_kind, [self = shared_from_this()](Result<StreamSocket> socket) {
            socket ? self->connected(*std::move(socket)) : self->end(fail(std::move(socket.error())));
          });
    tcp_.async_connect(native_endpoint(server_.endpoint), [self = shared_from_this()](const Code& error) {
      if (error) return self->end(fail(unreachable(self->server_.text(), error.message())));
      Code ignored;
      self->tcp_.non_blocking(true, ignored);
      // Otherwise the first request waits 40 ms for the delayed acknowledgement of the TLS handshake's last message.
      self->tcp_.set_option(asio::ip::tcp::no_delay(true), ignored);
      self->connected(UniqueFd(self->tcp_.release(ignored)));
    });
  }

 private:
  void connected(StreamSocket plain) {
    if (!done_) return;
    if (server_.tls == nullptr) return end(std::move(plain));
    secured_ = std::make_shared<AsyncSocket>(loop_, server_.tls->connect(std::move(plain), server_.hello));
    continue_handshake();
  }

  void continue_handshake() {
    if (!done_) return;
    StreamSocket& socket = secured_->socket();
    if (socket.handshake() == 1) return check_server();
    if (errno != EAGAIN) {
      Error error = unreachable(server_.text(), socket.error_text());
      if (socket.has_date_error()) error.with("certificate", true);
      return end(fail(std::move(error)));
    }
    const auto next = [self = shared_from_this()] { self->continue_handshake(); };
    socket.waits_for_output() ? secured_->when_writable(next) : secured_->when_readable(next);
  }

  void check_server() {
    const Result<void> is_right =
        server_.check_server ? server_.check_server(*secured_->socket().tls_peer()) : Result<void>();
    if (!is_right) return end(fail(is_right.error()));
    end(secured_->release());
  }

  void end(Result<StreamSocket> result) {
    if (!done_) return;
    loop_.cancel(timer_);
    Code ignored;
    if (tcp_.is_open()) tcp_.close(ignored);
    if (secured_ != nullptr) secured_->close();
    std::exchange(done_, {})(std::move(result));
  }

  Loop& loop_;
  const ServerAddress server_;
  asio::basic_stream_socket<asio::ip::tcp, LoopExecutor> tcp_;
  std::shared_ptr<AsyncSocket> secured_;  // during the TLS handshake
  ConnectCallback done_;
  Executor::TimerId timer_ = 0;
};

Result<StreamSocket> connect_unix_nonblocking(const std::string& path) {
  if (is_socket_stand_in(path)) {
    if (UniqueFd socket = connect_to_stand_in(path)) return StreamSocket(std::move(socket));
  }
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  if (path.size() >= sizeof name.sun_path) return fail(unreachable(path, "the path is too long"));
  std::memcpy(name.sun_path, path.data(), path.size());
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (socket && ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&name), sizeof name) == 0)
    return StreamSocket(std::move(socket));
  return fail(unreachable(path, std::generic_category().message(errno)));
}

}  // namespace

Error unreachable(const std::string& address, std::string cause) {
  const auto is_capital = [&cause](std::size_t at) {
    return at < cause.size() && cause[at] >= 'A' && cause[at] <= 'Z';
  };
  if (is_capital(0) && !is_capital(1))  // not "TLS"
    cause[0] = static_cast<char>(cause[0] + ('a' - 'A'));
  Error error(Errc::node_unreachable, fmt::format("cannot reach {}: {}", address, cause));
  error.with("reason", Value(std::move(cause)));
  return error;
}

void connect_to(Loop& loop, const ServerAddress& server, std::chrono::milliseconds timeout,
                ConnectCallback done) {
  if (server.socket_path.empty())
    return std::make_shared<ConnectAttempt>(loop, server, std::move(done))->start(timeout);
  loop.post([done = std::move(done), result = connect_unix_nonblocking(server.socket_path)]() mutable {
    done(std::move(result));
  });
}

}  // namespace p2p
