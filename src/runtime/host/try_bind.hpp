// try_bind: whether a program could listen on an address. Connections in TIME_WAIT do not count.
#pragma once

#include <cerrno>
#include <cstring>

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/endpoint.hpp"
#include "base/files/unique_fd.hpp"

namespace p2p {

/// errno, or 0.
[[nodiscard]] inline int try_bind(const Endpoint& at) {
  sockaddr_in v4{AF_INET, htons(at.port), {}, {}};
  sockaddr_in6 v6{AF_INET6, htons(at.port), 0, {}, 0};
  std::memcpy(&v4.sin_addr, at.address.data(), sizeof v4.sin_addr);
  std::memcpy(&v6.sin6_addr, at.address.data(), sizeof v6.sin6_addr);
  const UniqueFd socket(::socket(at.v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const int bound = at.v6 ? ::bind(socket.get(), reinterpret_cast<sockaddr*>(&v6), sizeof v6)
                          : ::bind(socket.get(), reinterpret_cast<sockaddr*>(&v4), sizeof v4);
  return bound == 0 ? 0 : errno;
}

}  // namespace p2p
