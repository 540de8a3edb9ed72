#include "net/addresses/local_address.hpp"

#include <cerrno>
#include <memory>
#include <system_error>

#include <ifaddrs.h>
#include <net/if.h>

#include "base/files/unique_fd.hpp"
#include "net/impl/sockaddr.hpp"

namespace p2p {
namespace {

bool is_usable(const Endpoint& address) {
  const bool link_local = address.v6 && address.address[0] == 0xfe && (address.address[1] & 0xc0) == 0x80;
  return !address.is_loopback() && !link_local;
}

}  // namespace

Result<Endpoint> local_address_towards(const Endpoint& remote) {
  const UniqueFd socket(::socket(remote.v6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  SocketAddress address = to_sockaddr(remote);
  // Connecting a UDP socket only makes the kernel choose a route.
  if (!socket || ::connect(socket.get(), address.get(), address.size) != 0)
    return fail(Errc::unavailable,
                "no route to " + remote.address_text() + ": " + std::generic_category().message(errno));
  Endpoint local = local_endpoint(socket.get());
  local.port = 0;
  return local;
}

bool is_local_address(const Endpoint& address) {
  Endpoint any_port = address;
  any_port.port = 0;
  const UniqueFd socket(::socket(address.v6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  SocketAddress name = to_sockaddr(any_port);
  return socket && ::bind(socket.get(), name.get(), name.size) == 0;
}

Result<Endpoint> default_address(bool v6) {
  // Addresses for documentation (RFC 5737, RFC 3849): no network has them, so they take the default route.
  const Result<Endpoint> elsewhere = Endpoint::parse(v6 ? "2001:db8::1" : "192.0.2.1", 9);
  if (const Result<Endpoint> local = local_address_towards(*elsewhere); local && is_usable(*local))
    return local;
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) first = nullptr;
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> all(first, &::freeifaddrs);
  for (const ifaddrs* one = all.get(); one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != (v6 ? AF_INET6 : AF_INET)) continue;
    if ((one->ifa_flags & IFF_UP) == 0) continue;
    SocketAddress address;
    std::memcpy(&address.storage, one->ifa_addr, v6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in));
    Endpoint local = from_sockaddr(address);
    local.port = 0;
    if (is_usable(local)) return local;
  }
  return fail(Errc::unavailable, std::string("this machine has no ") + (v6 ? "IPv6" : "IPv4") +
                                     " address that other machines can reach");
}

}  // namespace p2p
