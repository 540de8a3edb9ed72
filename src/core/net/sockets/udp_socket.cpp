#include "net/sockets/udp_socket.hpp"

#include <cerrno>
#include <cstring>
#include <utility>

#include "net/impl/sockaddr.hpp"

namespace p2p {
namespace {

constexpr int max_datagrams_per_turn = 64;  // then other work of the loop gets its turn
constexpr int kernel_buffer =
    1024 * 1024;  // more than one second of what a cluster of 10,000 nodes sends to one

}  // namespace

Result<std::unique_ptr<UdpSocket>> UdpSocket::bind(const Endpoint& at) {
  UniqueFd socket(::socket(at.v6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket)
    return fail(Errc::unavailable, std::string("cannot create a UDP socket: ") + std::strerror(errno));
  const int on = 1;
  if (at.v6) ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  // The kernel may grant less.
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVBUF, &kernel_buffer, sizeof kernel_buffer);
  SocketAddress address = to_sockaddr(at);
  if (::bind(socket.get(), address.get(), address.size) != 0)
    return fail(errno == EADDRINUSE ? Errc::conflict : Errc::unavailable,
                "UDP " + at.text() + ": " + std::strerror(errno));
  return std::make_unique<UdpSocket>(std::move(socket));
}

bool has_address(const Endpoint& at) {
  const UniqueFd socket(::socket(at.v6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  SocketAddress address = to_sockaddr(at);
  return !socket || ::bind(socket.get(), address.get(), address.size) == 0 || errno != EADDRNOTAVAIL;
}

void UdpSocket::receive(Loop& loop, DatagramHandler handler) {
  handler_ = std::move(handler);
  watch_ = std::make_unique<FdWatch>(loop, socket_.get(), [this] { read_some(); });
}

void UdpSocket::read_some() {
  for (int i = 0; i < max_datagrams_per_turn; ++i) {
    SocketAddress from;
    const ssize_t size =
        ::recvfrom(socket_.get(), buffer_->data(), buffer_->size(), 0, from.get(), &from.size);
    // An earlier send to an unreachable peer is reported here as an error: continue reading.
    if (size < 0 && (errno == EINTR || errno == ECONNREFUSED)) continue;
    if (size < 0) return;
    handler_(from_sockaddr(from).unmapped(), {buffer_->data(), static_cast<std::size_t>(size)});
    if (watch_ == nullptr) return;  // the handler has called stop()
  }
}

bool UdpSocket::send(const Endpoint& to, std::string_view datagram) {
  SocketAddress address = to_sockaddr(to);
  return ::sendto(socket_.get(), datagram.data(), datagram.size(), MSG_NOSIGNAL, address.get(),
                  address.size) >= 0;
}

Endpoint UdpSocket::local() const { return local_endpoint(socket_.get()); }

}  // namespace p2p
