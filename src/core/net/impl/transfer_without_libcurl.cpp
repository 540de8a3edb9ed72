#include <charconv>

#include "base/time/clock.hpp"
#include "net/http_client/http_client_connection.hpp"
#include "net/impl/outside_transfer.hpp"
#include "net/sockets/dial_host.hpp"

namespace p2p {
namespace {

Error without_server(const Error& error, const HostPort& server) {
  constexpr std::string_view instead = "the server";
  std::string text = error.message();
  text = text.substr(0, text.find(", and this is port"));  // of proxy_refusal
  for (const std::string& name : {server.text(), server.host})
    for (auto at = text.find(name); at != std::string::npos; at = text.find(name, at + instead.size()))
      text.replace(at, name.size(), instead);
  return {error.code(), text};
}

class BuiltInTransfer final : private HttpResponseListener {
 public:
  Result<OutsideResponse> run(const OutsideRequest& request, ServerAddress address) {
    max_body_ = request.max_body;
    HttpClientConnection connection(loop_, std::move(address));
    loop_.post([&] {
      stop_after(request.timeout);
      connection.send({.method = request.body ? "POST" : "GET",
                       .target = request.target,
                       .headers = request.headers,
                       .body = request.body.value_or("")},
                      *this);
    });
    loop_.run();
    if (response_.status < 200)
      return fail(end_ && !*end_ ? without_server(end_->error(), request.server) : no_response_to(request));
    if (!end_ || !*end_) response_.is_cut = true;
    return response_;
  }

 private:
  void stop_after(std::chrono::milliseconds time) {
    loop_.post_at(clock_.now() + time, [this] { loop_.stop(); });
  }

  void on_response_head(const HttpResponseHead& head) override {
    response_.status = head.status;
    const std::string_view pause = head.field("retry-after");
    if (std::uint32_t seconds = 0; std::from_chars(pause.begin(), pause.end(), seconds).ec == std::errc())
      response_.retry_after = std::chrono::seconds(seconds);
    stop_after(outside_body_time);
  }

  void on_response_body(std::string_view piece) override {
    if (add_to_body(response_, piece, max_body_)) return;
    response_.is_cut = true;
    loop_.stop();
  }

  void on_response_end(Result<void> end) override {
    end_ = std::move(end);
    loop_.stop();
  }

  SystemClock clock_;
  Loop loop_{clock_, nullptr};
  OutsideResponse response_;
  std::size_t max_body_ = 0;
  std::optional<Result<void>> end_;
};

}  // namespace

Result<OutsideResponse> transfer_without_libcurl(const OutsideRequest& request) {
  ServerAddress address = dial_host(request.server, proxy_of(request));
  if (request.server.port == (request.is_https ? 443 : 80)) address.name.resize(address.name.rfind(':'));
  if (request.is_https) {
    const Result<TlsClientPtr> tls = TlsClient::make({.server_name = request.server.host, .ca = request.ca});
    if (!tls) return fail(tls.error());
    address.tls = *tls;
  }
  return BuiltInTransfer().run(request, std::move(address));
}

}  // namespace p2p
