#include "channel/sockets.hpp"

#include <array>
#include <cstring>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/files/file_io.hpp"
#include "net/sockets/socket_stand_in.hpp"

namespace p2p {
namespace {

/// One byte, with room for descriptors.
struct DescriptorMessage {
  char byte = 0;
  iovec data{&byte, 1};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int) * max_passed_descriptors)> control{};
  msghdr header{nullptr, 0, &data, 1, control.data(), control.size(), 0};
};

}  // namespace

Result<std::pair<UniqueFd, UniqueFd>> socket_pair() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return system_failure("channel", "creating a socket");
  return std::pair{UniqueFd(ends[0]), UniqueFd(ends[1])};
}

Result<LoopbackListener> listen_on_loopback(std::uint16_t port) {
  UniqueFd socket(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const int on = 1;
  if (!socket || ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
      ::bind(socket.get(), generic, size) != 0 || ::listen(socket.get(), SOMAXCONN) != 0 ||
      ::getsockname(socket.get(), generic, &size) != 0)
    return system_failure("127.0.0.1:" + std::to_string(port), "listening");
  return LoopbackListener{std::move(socket), ntohs(address.sin_port)};
}

UniqueFd accept_connection(int listener) {
  UniqueFd connection(::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
  if (connection && is_other_user_at_stand_in(listener, connection.get())) connection.reset();
  return connection;
}

void detect_dead_peer(const StreamSocket& socket) {
  const auto set = [&](int level, int name, int value) {
    (void)::setsockopt(socket.fd(), level, name, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 10);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
  set(IPPROTO_TCP, TCP_KEEPCNT, 3);
  // TCP_RTO_MAX_MS of Linux 6.15. Without it, the probes of a reader that pauses are up to two minutes apart.
  constexpr int longest_probe_interval = 44;
  set(IPPROTO_TCP, longest_probe_interval, 10'000);
}

Result<void> send_descriptors(int socket, const std::vector<UniqueFd>& descriptors) {
  if (descriptors.size() > max_passed_descriptors)
    return fail(Errc::internal, "too many descriptors for a task");
  DescriptorMessage message;
  cmsghdr* const rights = CMSG_FIRSTHDR(&message.header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(sizeof(int) * descriptors.size());
  for (std::size_t i = 0; i < descriptors.size(); ++i) {
    const int fd = descriptors[i].get();
    std::memcpy(CMSG_DATA(rights) + (i * sizeof fd), &fd, sizeof fd);
  }
  message.header.msg_controllen = descriptors.empty() ? 0 : CMSG_SPACE(sizeof(int) * descriptors.size());
  if (::sendmsg(socket, &message.header, MSG_NOSIGNAL) != 1)
    return system_failure("channel", "sending descriptors");
  return {};
}

Result<std::vector<UniqueFd>> receive_descriptors(int socket) {
  DescriptorMessage message;
  if (::recvmsg(socket, &message.header, MSG_CMSG_CLOEXEC) != 1)
    return system_failure("channel", "receiving descriptors");
  std::vector<UniqueFd> descriptors;
  const cmsghdr* const rights = CMSG_FIRSTHDR(&message.header);
  if (rights == nullptr || rights->cmsg_type != SCM_RIGHTS) return descriptors;
  for (std::size_t offset = 0; CMSG_LEN(offset) < rights->cmsg_len; offset += sizeof(int)) {
    int fd = -1;
    std::memcpy(&fd, CMSG_DATA(rights) + offset, sizeof fd);
    descriptors.emplace_back(fd);
  }
  if ((message.header.msg_flags & MSG_CTRUNC) != 0)
    return fail(Errc::overloaded, "channel: no free descriptors");
  return descriptors;
}

}  // namespace p2p
