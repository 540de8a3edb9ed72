#include "net/sockets/dial_host.hpp"

#include <algorithm>
#include <memory>
#include <vector>

#include <fmt/format.h>
#include <p2p/detail/base64.hpp>

#include "net/http_client/http_fetch.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds next_address_delay{250};

std::string reason_of(const Error& error) {
  const Value& reason = error.detail()["reason"];
  return reason.is_string() ? reason.as_string() : error.message();
}

/// Connects to one of several addresses. If all fail, `done` gets the first address's error. Kept alive by its attempts.
class AddressRace : public std::enable_shared_from_this<AddressRace> {
 public:
  AddressRace(Loop& loop, std::vector<Endpoint> addresses, DialCallback done)
      : loop_(loop), addresses_(std::move(addresses)), done_(std::move(done)) {}

  void start_next() {
    const std::size_t index = started_++;
    const auto self = shared_from_this();
    if (started_ < addresses_.size())
      timer_ = loop_.post_at(loop_.clock().now() + next_address_delay, [self] { self->start_next(); });
    connect_to(loop_, addresses_.at(index), dial_step_timeout,
               [self, index](Result<StreamSocket> socket) { self->on_end(index, std::move(socket)); });
  }

 private:
  void on_end(std::size_t index, Result<StreamSocket> socket) {
    if (!done_) return;
    loop_.cancel(std::exchange(timer_, 0));
    if (socket) return std::exchange(done_, {})(socket->release());
    if (index == 0) first_error_ = socket.error();
    if (++failed_ == addresses_.size()) return std::exchange(done_, {})(fail(first_error_));
    if (started_ < addresses_.size()) start_next();
  }

  Loop& loop_;
  const std::vector<Endpoint> addresses_;
  DialCallback done_;
  std::size_t started_ = 0, failed_ = 0;
  Executor::TimerId timer_ = 0;
  Error first_error_{Errc::node_unreachable, ""};
};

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
        self->proxy_ ? self->ask_proxy(*self->proxy_) : self->connect_directly();
      });
    };
    if (!loop_.run_blocking(look_up)) look_up();
  }

 private:
  void connect_directly() {
    std::make_shared<AddressRace>(loop_, addresses_,
                                  [self = shared_from_this()](Result<StreamSocket> socket) {
                                    socket ? self->done_(std::move(socket))
                                           : self->give_up("connect", reason_of(socket.error()));
                                  })
        ->start_next();
  }

  void ask_proxy(const HttpProxy& proxy) {
    http_fetch(loop_, dial_any(addresses_),
               {.target = server_.text(),
                .headers = proxy_authorization(proxy),
                .timeout = 2 * dial_step_timeout,
                .method = "CONNECT",
                .connect_timeout = dial_step_timeout},
               [self = shared_from_this(), &proxy](Result<HttpFetchResponse> response) {
                 if (!response) return self->give_up("proxy", reason_of(response.error()));
                 if (!response->socket)
                   return self->give_up("proxy", proxy_refusal(response->status, proxy, self->server_.port));
                 self->done_(response->socket.release());
               });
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
};

}  // namespace

std::string proxy_authorization(const HttpProxy& proxy) {
  if (proxy.credentials.empty()) return "";
  return "Proxy-Authorization: Basic " + detail::to_base64(proxy.credentials) + "\r\n";
}

std::string proxy_refusal(int status, const HttpProxy& proxy, std::optional<std::uint16_t> port) {
  if (status == 407 || status == 401)
    return proxy.credentials.empty()
               ? "it requires a password; give it as http://USER:PASSWORD@HOST:PORT (Basic authentication)"
               : "it has rejected the user name or password (only Basic authentication is supported)";
  if (status == 403)
    return "it forbids the connection (status 403); many proxies allow only port 443" +
           (port ? fmt::format(", and this is port {}", *port) : "");
  return fmt::format("it could not connect (status {})", status);
}

ServerAddress dial_any(std::vector<Endpoint> addresses) {
  const auto remote = std::ranges::find_if_not(addresses, &Endpoint::is_loopback);
  ServerAddress address(remote == addresses.end() ? addresses.front() : *remote);
  if (addresses.size() == 1) return address;
  address.name = addresses.front().text();
  address.dial = [addresses = std::move(addresses)](Loop& loop, SocketKind, DialCallback done) {
    std::make_shared<AddressRace>(loop, addresses, std::move(done))->start_next();
  };
  return address;
}

ServerAddress dial_host(const HostPort& server, const std::optional<HttpProxy>& proxy) {
  ServerAddress address{Endpoint()};
  address.name = server.text();
  address.hello.server_name = server.host;
  address.dial = [server, proxy](Loop& loop, SocketKind, DialCallback done) {
    std::make_shared<HostDialling>(loop, server, proxy, std::move(done))->start();
  };
  return address;
}

}  // namespace p2p
