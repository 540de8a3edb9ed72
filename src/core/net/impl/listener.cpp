#include "net/impl/listener.hpp"

#include <algorithm>
#include <cerrno>
#include <limits>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/tcp.h>
#include <sys/resource.h>

#include "base/processes/process_limits.hpp"

namespace p2p {
namespace {

constexpr int backlog = 1024;
constexpr int max_accepts_per_turn = 64;  // then open connections get their turn

bool set_option(int fd, int level, int option) {
  const int on = 1;
  return ::setsockopt(fd, level, option, &on, sizeof on) == 0;
}

std::unexpected<Error> listen_error(const Endpoint& at, int number) {
  const auto where = at.text();
  switch (number) {
    case EADDRINUSE:
      return fail(Errc::conflict, fmt::format("cannot listen on {}: port {} is already in use; stop the "
                                              "process that uses it, or choose another port",
                                              where, at.port));
    case EADDRNOTAVAIL:
      return fail(
          Errc::invalid_params,
          fmt::format(
              "cannot listen on {}: it is not an address of this machine; choose one that `ip address` shows",
              at.address_text()));
    case EACCES: return fail(Errc::forbidden, fmt::format("cannot listen on {}: permission denied", where));
    default:
      return fail(Errc::unavailable,
                  fmt::format("cannot listen on {}: {}", where, system_error_text(number)));
  }
}

/// The highest descriptor for a connection. The kernel assigns the lowest free number, so it shows how many
/// are in use.
int max_connection_descriptor() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return std::numeric_limits<int>::max();
  const auto most = std::min<rlim_t>(limit.rlim_cur, std::numeric_limits<int>::max());
  return static_cast<int>(std::min(most / 10 * 9, most - std::min<rlim_t>(most, 32)));
}

Result<UniqueFd> open_socket(const Endpoint& at) {
  UniqueFd fd(::socket(at.v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!fd) return listen_error(at, errno);
  set_option(fd.get(), SOL_SOCKET, SO_REUSEADDR);
  if (at.v6) set_option(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY);
  return fd;
}

Result<UniqueFd> listen_on(UniqueFd fd, const Endpoint& at) {
  auto address = to_sockaddr(at);
  if (::bind(fd.get(), address.get(), address.size) != 0) return listen_error(at, errno);
  if (::listen(fd.get(), backlog) != 0) return listen_error(at, errno);
  return fd;
}

}  // namespace

Result<UniqueFd> bind_and_listen(const Endpoint& at) {
  auto fd = open_socket(at);
  return fd ? listen_on(*std::move(fd), at) : std::move(fd);
}

/// The first socket is bound without SO_REUSEPORT, so that binding fails when any other program, even another
/// node, uses the port. Once this process listens, it sets the option and can add sockets of its own. (Of
/// other programs only those of the same user could join then.)
Result<UniqueFd> listen_on_same_port(const UniqueFd& first) {
  const Endpoint at = local_endpoint(first.get());
  if (!set_option(first.get(), SOL_SOCKET, SO_REUSEPORT)) return listen_error(at, errno);
  auto fd = open_socket(at);
  if (!fd) return fd;
  if (!set_option(fd->get(), SOL_SOCKET, SO_REUSEPORT)) return listen_error(at, errno);
  return listen_on(*std::move(fd), at);
}

Listener::Listener(Loop& loop, UniqueFd socket, AcceptHandler on_accept, PauseHandler on_pause)
    : loop_(loop),
      socket_(std::move(socket)),
      on_accept_(std::move(on_accept)),
      max_descriptor_(max_connection_descriptor()) {
  resume();
  on_pause_ = std::move(on_pause);
  if (paused() && on_pause_) on_pause_(true, max_descriptor_);
}

bool Listener::has_free_descriptors() const {
  const UniqueFd probe(::fcntl(socket_.get(), F_DUPFD_CLOEXEC, 0));
  return probe && probe.get() < max_descriptor_;
}

void Listener::resume() {
  if (!paused() || !has_free_descriptors()) return;
  watch_ = std::make_unique<FdWatch>(loop_, socket_.get(), [this] { accept_some(); });
  if (on_pause_) on_pause_(false, max_descriptor_);
}

void Listener::pause() {
  watch_.reset();
  if (on_pause_) on_pause_(true, max_descriptor_);
}

void Listener::accept_some() {
  for (int i = 0; i < max_accepts_per_turn; ++i) {
    SocketAddress address;
    UniqueFd fd(::accept4(socket_.get(), address.get(), &address.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!fd) {
      if (errno == EINTR || errno == ECONNABORTED) continue;
      if (errno != EAGAIN) pause();  // no descriptors or memory: retried once a second
      return;
    }
    const bool last = fd.get() >= max_descriptor_;
    set_option(fd.get(), IPPROTO_TCP, TCP_NODELAY);
    on_accept_(std::move(fd), from_sockaddr(address));
    if (last) return pause();
  }
}

}  // namespace p2p
