#include "net/http_client/http_fetch.hpp"

#include <memory>

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "base/text/lower_case.hpp"
#include "net/http_server/http_server.hpp"
#include "net/impl/async_socket.hpp"

namespace p2p {
namespace {

namespace http = boost::beast::http;
using Code = boost::system::error_code;

constexpr std::size_t max_head = 16 * 1024;
/// A firewall may have forgotten an idle connection, which then loses a request without any error.
constexpr unsigned kept_acknowledgement_ms = 2000;

/// Sets how long sent bytes may stay unacknowledged before the connection breaks, and returns the previous limit.
unsigned exchange_acknowledgement_limit(const StreamSocket& socket, unsigned ms) {
  unsigned previous = 0;
  socklen_t size = sizeof previous;
  (void)::getsockopt(socket.fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &previous, &size);
  (void)::setsockopt(socket.fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
  return previous;
}

}  // namespace

/// One request, kept alive by its pending socket operation and its timer.
class HttpFetch::Operation : public std::enable_shared_from_this<Operation> {
 public:
  Operation(Loop& loop, ServerAddress server, const HttpFetchRequest& request, HttpFetchCallback done)
      : loop_(loop),
        server_(std::move(server)),
        is_connect_(request.method == "CONNECT"),
        keeps_connection_(request.keeps_connection),
        timeout_(request.timeout),
        connect_timeout_(request.connect_timeout),
        body_limit_(request.body_limit),
        done_(std::move(done)) {
    const std::string host = is_connect_                   ? request.target
                             : server_.socket_path.empty() ? server_.text()
                                                           : "localhost";
    const std::string_view usual = request.json.empty() ? "GET" : "POST";
    request_ = fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\n", request.method.empty() ? usual : request.method,
                           request.target, host);
    if (!request.json.empty())
      request_ +=
          fmt::format("Content-Type: application/json\r\nContent-Length: {}\r\n", request.json.size());
    if (!request.bearer.empty()) request_ += "Authorization: Bearer " + request.bearer + "\r\n";
    request_ += request.headers;
    if (!request.upgrade.empty() && keeps_connection_)
      request_ += fmt::format("Connection: Upgrade, {0}\r\n{0}: 1\r\nUpgrade: {1}\r\n",
                              keep_connection_header, request.upgrade);
    else if (!request.upgrade.empty())
      request_ += "Connection: Upgrade\r\nUpgrade: " + request.upgrade + "\r\n";
    else if (!is_connect_ && !keeps_connection_)
      request_ += "Connection: close\r\n";
    request_ += "\r\n";
    request_ += request.json;
    begin_response();
  }

  void start(StreamSocket kept) {
    timer_ = loop_.post_at(loop_.clock().now() + timeout_, [self = shared_from_this()] {
      self->finish(fail(Errc::timeout, fmt::format("{} did not answer within {} ms", self->server_.text(),
                                                   self->timeout_.count())));
    });
    is_reused_ = static_cast<bool>(kept);
    if (is_reused_) usual_limit_ms_ = exchange_acknowledgement_limit(kept, kept_acknowledgement_ms);
    is_reused_ ? send(std::move(kept)) : connect();
  }

  void finish(Result<HttpFetchResponse> response) {
    if (!done_) return;
    loop_.cancel(timer_);
    if (socket_ != nullptr) socket_->close();
    const auto self = shared_from_this();
    std::exchange(done_, {})(std::move(response));
  }

  void cancel() {
    done_ = {};
    loop_.cancel(timer_);
    if (socket_ != nullptr) socket_->close();
  }

 private:
  using Parser = http::response_parser<http::string_body>;

  void begin_response() {
    parser_ = std::make_unique<Parser>();
    parser_->header_limit(max_head);
    parser_->body_limit(body_limit_);
    parser_->eager(true);
    parser_->skip(is_connect_);
  }

  /// Such as 103 Early Hints, which precedes the final response (RFC 9110, section 15.2).
  static bool is_interim(unsigned status) { return status / 100 == 1 && status != 101; }

  void connect() {
    const bool tells_if_sent = connect_timeout_.count() > 0;
    connect_to(loop_, server_, tells_if_sent ? connect_timeout_ : timeout_,
               [self = shared_from_this(), tells_if_sent](Result<StreamSocket> connected) {
                 if (!self->done_) return;
                 if (!connected && tells_if_sent) connected.error().with("sent", false);
                 if (!connected) return self->finish(fail(connected.error()));
                 self->send(*std::move(connected));
               });
  }

  void send(StreamSocket socket) {
    socket_ = std::make_shared<AsyncSocket>(loop_, std::move(socket));
    socket_->write_all(request_, [self = shared_from_this()] { self->read(); });
  }

  void read() {
    socket_->read_some(buffer_, 4096,
                       [self = shared_from_this()](std::ptrdiff_t count) { self->on_read(count); });
  }

  void on_read(std::ptrdiff_t count) {
    if (!done_) return;
    if (count <= 0 && is_reused_) {  // the server has closed it as idle
      is_reused_ = false;
      socket_->close();
      return connect();
    }
    if (std::exchange(is_reused_, false)) exchange_acknowledgement_limit(socket_->socket(), usual_limit_ms_);
    const std::string cause = count < 0 ? socket_->socket().error_text() : "the connection was closed";
    Code failed;
    if (count == 0 && parser_->got_some()) {
      parser_->put_eof(failed);
    } else if (count <= 0) {
      return finish(fail(unreachable(server_.text(), cause)));
    }
    buffer_.commit(static_cast<std::size_t>(count));
    while (!failed && !parser_->is_done() && !buffer_.empty()) {
      buffer_.consume(parser_->put(boost::asio::buffer(buffer_.data(), buffer_.size()), failed));
      if (parser_->is_done() && is_interim(parser_->get().result_int())) begin_response();
    }
    if (failed == http::error::need_more) failed = {};
    if (failed) return fail_unreadable(failed);
    if (!parser_->is_done()) return count > 0 ? read() : finish(fail(unreachable(server_.text(), cause)));
    const bool stays_open = keeps_connection_ && parser_->keep_alive() && buffer_.empty();
    auto message = parser_->release();
    HttpFetchResponse response{static_cast<int>(message.result_int()), std::move(message.body())};
    for (const auto& field : message) response.fields += field_line(field.name_string(), field.value());
    if (is_connect_ ? response.status / 100 == 2 : response.status == 101) {
      response.body = buffer_.view();
      response.socket = socket_->release();
    } else if (stays_open) {
      response.socket = socket_->release();
    }
    finish(std::move(response));
  }

  static std::string field_line(std::string_view name, std::string_view value) {
    return lower_case(name).append(": ").append(value).append("\r\n");
  }

  void fail_unreadable(const Code& error) {
    const auto code = error == http::error::body_limit ? Errc::too_large : Errc::parse_error;
    finish(fail(code, fmt::format("invalid HTTP response from {}: {}", server_.text(), error.message())));
  }

  Loop& loop_;
  const ServerAddress server_;
  const bool is_connect_, keeps_connection_;
  const std::chrono::milliseconds timeout_, connect_timeout_;
  const std::size_t body_limit_;
  bool is_reused_ = false;  // the connection is that of an earlier request, and nothing has arrived on it yet
  unsigned usual_limit_ms_ = 0;          // of such a connection
  std::shared_ptr<AsyncSocket> socket_;  // null until connected
  HttpFetchCallback done_;
  std::string request_;
  ByteBuffer buffer_;
  std::unique_ptr<Parser> parser_;
  Executor::TimerId timer_ = 0;
};

void HttpFetch::cancel() {
  if (const std::shared_ptr<Operation> get = operation_.lock()) get->cancel();
}

HttpFetch http_fetch(Loop& loop, const ServerAddress& server, HttpFetchRequest request,
                     HttpFetchCallback done, StreamSocket kept) {
  const auto get = std::make_shared<HttpFetch::Operation>(loop, server, request, std::move(done));
  get->start(std::move(kept));
  return HttpFetch(get);
}

}  // namespace p2p
