#include "net/sockets/dial_host.hpp"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include "net/impl/sockaddr.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// With a backlog of 0 and one waiting connection, the kernel ignores further ones, as a firewall would.
struct Server {
  explicit Server(int backlog) {
    SocketAddress address = to_sockaddr(*Endpoint::parse("127.0.0.1", 0));
    EXPECT_EQ(::bind(socket.get(), address.get(), address.size), 0);
    EXPECT_EQ(::getsockname(socket.get(), address.get(), &address.size), 0);
    at = from_sockaddr(address);
    if (backlog >= 0) ::listen(socket.get(), backlog);
    if (backlog == 0) EXPECT_EQ(::connect(waiting.get(), address.get(), address.size), 0);
  }
  UniqueFd socket{::socket(AF_INET, SOCK_STREAM, 0)}, waiting{::socket(AF_INET, SOCK_STREAM, 0)};
  Endpoint at;
};

class DialAny : public testing::Test {
 protected:
  /// The server that was reached.
  Result<Endpoint> connect(std::vector<Endpoint> addresses) {
    std::optional<Result<StreamSocket>> socket;
    connect_to(loop_, dial_any(std::move(addresses)), dial_step_timeout - 1s,
               [&](Result<StreamSocket> result) {
                 socket = std::move(result);
                 loop_.stop();
               });
    loop_.run();
    if (!*socket) return fail(socket->error());
    SocketAddress peer;
    ::getpeername((*socket)->release().get(), peer.get(), &peer.size);
    return from_sockaddr(peer);
  }
  SystemClock clock_;
  Loop loop_{clock_, nullptr};
  const Server refusing_{-1}, silent_{0}, working_{8};
};

TEST_F(DialAny, passes_addresses_that_refuse_or_are_silent) {
  EXPECT_EQ(connect({refusing_.at, silent_.at, working_.at}).value(), working_.at);
}

TEST_F(DialAny, reports_the_first_address_when_all_fail) {
  const Server other(-1);
  EXPECT_EQ(connect({refusing_.at, other.at}).error().message(),
            "cannot reach " + refusing_.at.text() + ": connection refused");
}

TEST_F(DialAny, counts_as_loopback_only_if_all_addresses_are) {
  EXPECT_TRUE(dial_any({refusing_.at, working_.at}).endpoint.is_loopback());
  EXPECT_FALSE(dial_any({working_.at, *Endpoint::parse("192.0.2.1", 1)}).endpoint.is_loopback());
}

}  // namespace
}  // namespace p2p
