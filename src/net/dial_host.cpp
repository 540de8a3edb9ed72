#include "net/dial_host.hpp"

#include <memory>
#include <vector>

#include <fmt/format.h>
#include <openssl/evp.h>

#include "net/http_fetch.hpp"

namespace p2p {
namespace {

std::string basic_authorization(const std::string& credentials) {
  if (credentials.empty()) return {};
  std::vector<unsigned char> text((credentials.size() + 2) / 3 * 4 + 1);
  const int size = EVP_EncodeBlock(text.data(), reinterpret_cast<const unsigned char*>(credentials.data()),
                                   static_cast<int>(credentials.size()));
  return "Proxy-Authorization: Basic " + std::string(text.begin(), text.begin() + size) + "\r\n";
}

std::string proxy_refusal(int status, const HttpProxy& proxy, const HostPort& server) {
  if (status == 407 || status == 401)
    return proxy.credentials.empty()
               ? "it requires a password; give it as http://USER:PASSWORD@HOST:PORT (Basic authentication)"
               : "it has rejected the user name or password (only Basic authentication is supported)";
  if (status == 403)
    return fmt::format(
        "it forbids the connection (status 403); many proxies allow only port 443, and this is port {}",
        server.port);
  return fmt::format("it could not connect (status {})", status);
}

/// Kept alive by its pending operation.
class HostDialling : public std::enable_shared_from_this<HostDialling> {
 public:
  HostDialling(Loop& loop, HostPort server, std::optional<HttpProxy> proxy, DialCallback done)
      : loop_(loop), server_(std::move(server)), proxy_(std::move(proxy)), done_(std::move(done)) {}

  void start() {
    const auto look_up = [self = shared_from_this()] {
      self->loop_.post([self, found = resolve_all(self->proxy_ ? self->proxy_->place : self->server_)] {
        if (!found) return self->give_up("dns", found.error().message());
        self->addresses_ = *found;
        self->try_next();
      });
    };
    if (!loop_.run_blocking(look_up)) look_up();
  }

 private:
  void try_next() {
    const Endpoint address = addresses_.at(tried_++);
    if (proxy_) return ask_proxy(address, *proxy_);
    connect_to(loop_, address, dial_step_timeout, [self = shared_from_this()](Result<StreamSocket> socket) {
      socket ? self->done_(socket->release()) : self->on_failure("connect", socket.error());
    });
  }

  void ask_proxy(const Endpoint& address, const HttpProxy& proxy) {
    http_fetch(loop_, address,
               {.target = server_.text(),
                .headers = basic_authorization(proxy.credentials),
                .timeout = 2 * dial_step_timeout,
                .method = "CONNECT",
                .connect_timeout = dial_step_timeout},
               [self = shared_from_this(), &proxy](Result<HttpFetchResponse> response) {
                 if (!response) return self->on_failure("proxy", response.error());
                 if (!response->socket)
                   return self->give_up("proxy", proxy_refusal(response->status, proxy, self->server_));
                 self->done_(response->socket.release());
               });
  }

  void on_failure(const char* step, const Error& error) {
    if (tried_ < addresses_.size()) return try_next();
    const Value& reason = error.detail()["reason"];
    give_up(step, reason.is_string() ? reason.as_string() : error.message());
  }

  void give_up(const char* step, std::string cause) {
    if (proxy_) cause = "the proxy " + proxy_->text() + ": " + cause;
    done_(fail(unreachable(server_.text(), std::move(cause)).with("step", step)));
  }

  Loop& loop_;
  const HostPort server_;
  const std::optional<HttpProxy> proxy_;
  DialCallback done_;
  std::vector<Endpoint> addresses_;
  std::size_t tried_ = 0;
};

}  // namespace

ServerAddress dial_host(const HostPort& server, const std::optional<HttpProxy>& proxy) {
  ServerAddress address{Endpoint()};
  address.name = server.text();
  address.hello.server_name = server.host;
  address.dial = [server, proxy](Loop& loop, DialCallback done) {
    std::make_shared<HostDialling>(loop, server, proxy, std::move(done))->start();
  };
  return address;
}

}  // namespace p2p
