#include "net/http_fetch.hpp"

#include <memory>

#include <fmt/format.h>

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "base/lower_case.hpp"
#include "net/impl/async_socket.hpp"

namespace p2p {
namespace {

namespace http = boost::beast::http;
using Code = boost::system::error_code;

constexpr std::size_t max_head = 16 * 1024;

}  // namespace

/// One request, kept alive by its pending socket operation and its timer.
class HttpFetch::Operation : public std::enable_shared_from_this<Operation> {
 public:
  Operation(Loop& loop, ServerAddress server, const HttpFetchRequest& request, HttpFetchCallback done)
      : loop_(loop),
        server_(std::move(server)),
        is_connect_(request.method == "CONNECT"),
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
    request_ += is_connect_               ? "\r\n"
                : request.upgrade.empty() ? "Connection: close\r\n\r\n"
                                          : "Connection: Upgrade\r\nUpgrade: " + request.upgrade + "\r\n\r\n";
    request_ += request.json;
    parser_.header_limit(max_head);
    parser_.body_limit(request.body_limit);
    parser_.eager(true);
    parser_.skip(is_connect_);
  }

  void start(std::chrono::milliseconds timeout, std::chrono::milliseconds connect_timeout) {
    timer_ = loop_.post_at(loop_.clock().now() + timeout, [self = shared_from_this(), timeout] {
      self->finish(fail(Errc::timeout, fmt::format("{} did not answer within {} ms", self->server_.text(),
                                                   timeout.count())));
    });
    const bool tells_if_sent = connect_timeout.count() > 0;
    connect_to(loop_, server_, tells_if_sent ? connect_timeout : timeout,
               [self = shared_from_this(), tells_if_sent](Result<StreamSocket> connected) {
                 if (!self->done_) return;
                 if (!connected && tells_if_sent) connected.error().with("sent", false);
                 if (!connected) return self->finish(fail(connected.error()));
                 self->socket_ = std::make_shared<AsyncSocket>(self->loop_, *std::move(connected));
                 self->socket_->write_all(self->request_, [self] { self->read(); });
               });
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
  void read() {
    socket_->read_some(buffer_, 4096,
                       [self = shared_from_this()](std::ptrdiff_t count) { self->on_read(count); });
  }

  void on_read(std::ptrdiff_t count) {
    if (!done_) return;
    const std::string cause = count < 0 ? socket_->socket().error_text() : "the connection was closed";
    Code failed;
    if (count == 0 && parser_.got_some()) {
      parser_.put_eof(failed);
    } else if (count <= 0) {
      return finish(fail(unreachable(server_.text(), cause)));
    }
    buffer_.commit(static_cast<std::size_t>(count));
    while (!failed && !parser_.is_done() && !buffer_.empty()) {
      buffer_.consume(parser_.put(boost::asio::buffer(buffer_.data(), buffer_.size()), failed));
    }
    if (failed == http::error::need_more) failed = {};
    if (failed) return fail_unreadable(failed);
    if (!parser_.is_done()) return count > 0 ? read() : finish(fail(unreachable(server_.text(), cause)));
    auto message = parser_.release();
    HttpFetchResponse response{static_cast<int>(message.result_int()), std::move(message.body())};
    for (const auto& field : message) response.fields += field_line(field.name_string(), field.value());
    if (is_connect_ ? response.status / 100 == 2 : response.status == 101) {
      response.body = buffer_.view();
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
  const bool is_connect_;
  std::shared_ptr<AsyncSocket> socket_;  // null until connected
  HttpFetchCallback done_;
  std::string request_;
  ByteBuffer buffer_;
  http::response_parser<http::string_body> parser_;
  Executor::TimerId timer_ = 0;
};

void HttpFetch::cancel() {
  if (const std::shared_ptr<Operation> get = operation_.lock()) get->cancel();
}

HttpFetch http_fetch(Loop& loop, const ServerAddress& server, HttpFetchRequest request,
                     HttpFetchCallback done) {
  const auto get = std::make_shared<HttpFetch::Operation>(loop, server, request, std::move(done));
  get->start(request.timeout, request.connect_timeout);
  return HttpFetch(get);
}

}  // namespace p2p
