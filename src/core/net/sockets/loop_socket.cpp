#include "net/sockets/loop_socket.hpp"

#include <array>

#include <netinet/tcp.h>

#include "base/files/file_io.hpp"
#include "net/impl/async_socket.hpp"
#include "net/impl/sockaddr.hpp"

namespace p2p {

LoopSocket::LoopSocket(Loop& loop, StreamSocket socket)
    : socket_(std::make_shared<AsyncSocket>(loop, std::move(socket))) {}

StreamSocket& LoopSocket::socket() noexcept { return socket_->socket(); }
bool LoopSocket::is_open() const noexcept { return socket_->is_open(); }
void LoopSocket::close() { socket_->close(); }
StreamSocket LoopSocket::release() { return socket_->release(); }

void LoopSocket::when_readable(Job job) {
  if (is_open()) socket_->when_readable(std::move(job));
}

void LoopSocket::when_writable(Job job) {
  if (is_open()) socket_->when_writable(std::move(job));
}

void LoopSocket::limit_unsent(int bytes) {
  ::setsockopt(socket().fd(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

Endpoint LoopSocket::local_address() { return local_endpoint(socket().fd()); }

Result<std::pair<UniqueFd, UniqueFd>> nonblocking_socket_pair() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0)
    return system_failure("connection", "creating a socket");
  return std::pair{UniqueFd(ends[0]), UniqueFd(ends[1])};
}

}  // namespace p2p
