#include "runner/tcp_connections.hpp"

#include <array>
#include <cstring>
#include <string_view>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

constexpr const char* connections_subject = "the list of TCP connections";
// In the kernel's tcp_info, of which the C library declares only the beginning.
constexpr std::size_t bytes_acked_offset = 120, bytes_received_offset = 128;

/// Zero where `bytes` is too short.
template <class Plain>
Plain plain_at(std::string_view bytes, std::size_t offset = 0) {
  Plain value{};
  if (offset + sizeof value <= bytes.size()) std::memcpy(&value, bytes.data() + offset, sizeof value);
  return value;
}

/// Netlink pads each message and attribute to four bytes.
std::string_view after_padded(std::string_view bytes, std::size_t size) {
  return bytes.substr(std::min(bytes.size(), (size + 3) / 4 * 4));
}

Endpoint diag_endpoint(int family, const void* address, std::uint16_t port) {
  Endpoint at{.port = ntohs(port), .v6 = family == AF_INET6};
  std::memcpy(at.address.data(), address, at.v6 ? 16 : 4);
  return at.unmapped();
}

TcpConnection read_connection(std::string_view message) {
  const auto row = plain_at<inet_diag_msg>(message);
  TcpConnection connection{.local = diag_endpoint(row.idiag_family, row.id.idiag_src, row.id.idiag_sport),
                           .remote = diag_endpoint(row.idiag_family, row.id.idiag_dst, row.id.idiag_dport)};
  for (std::string_view rest = after_padded(message, sizeof row); !rest.empty();) {
    const auto attribute = plain_at<nlattr>(rest);
    if (attribute.nla_len < sizeof attribute) break;
    if (attribute.nla_type == INET_DIAG_INFO) {
      const std::string_view info = rest.substr(sizeof attribute, attribute.nla_len - sizeof attribute);
      connection.sent = plain_at<std::uint64_t>(info, bytes_acked_offset);
      connection.received = plain_at<std::uint64_t>(info, bytes_received_offset);
    }
    rest = after_padded(rest, attribute.nla_len);
  }
  return connection;
}

/// TCPDIAG_GETSOCK covers IPv4 and IPv6 in one pass over the kernel's table.
Result<UniqueFd> request_connections(std::uint16_t local_port, std::uint16_t remote_port) {
  struct {
    nlmsghdr header;
    inet_diag_req filter;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = TCPDIAG_GETSOCK;
  request.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
  request.filter.idiag_ext = 1U << (INET_DIAG_INFO - 1);
  request.filter.idiag_states = ((2U << TCP_CLOSING) - 1) & ~(1U << TCP_LISTEN | 1U << TCP_CLOSE);
  request.filter.id.idiag_sport = htons(local_port);
  request.filter.id.idiag_dport = htons(remote_port);
  UniqueFd kernel(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  if (!kernel || ::send(kernel.get(), &request, sizeof request, 0) < 0)
    return system_failure(connections_subject, "asking the kernel");
  return kernel;
}

}  // namespace

Result<std::vector<TcpConnection>> tcp_connections(std::uint16_t local_port, std::uint16_t remote_port) {
  const Result<UniqueFd> kernel = request_connections(local_port, remote_port);
  if (!kernel) return fail(kernel.error());
  std::vector<TcpConnection> connections;
  std::array<char, std::size_t{32} * 1024> buffer{};  // the largest datagram of a dump
  for (;;) {
    const ssize_t size = ::recv(kernel->get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (size <= 0) return system_failure(connections_subject, "recv");
    for (std::string_view rest(buffer.data(), static_cast<std::size_t>(size)); !rest.empty();) {
      const auto header = plain_at<nlmsghdr>(rest);
      if (header.nlmsg_len < sizeof header)
        return fail(Errc::unavailable, "the kernel's response is malformed");
      const std::string_view message = rest.substr(sizeof header, header.nlmsg_len - sizeof header);
      if (header.nlmsg_type == NLMSG_DONE || header.nlmsg_type == NLMSG_ERROR) {
        errno = -plain_at<int>(message);
        if (errno != 0) return system_failure(connections_subject, "sock_diag");
        return connections;
      }
      connections.push_back(read_connection(message));
      rest = after_padded(rest, header.nlmsg_len);
    }
  }
}

}  // namespace p2p
