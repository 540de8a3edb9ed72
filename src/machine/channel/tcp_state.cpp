#include "channel/tcp_state.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace p2p {

std::optional<TcpState> read_tcp_state(int socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return std::nullopt;
  return TcpState{.since_data = std::chrono::milliseconds(info.tcpi_last_data_recv),
                  .since_acknowledgement = std::chrono::milliseconds(info.tcpi_last_ack_recv),
                  .unanswered = std::max(info.tcpi_retransmits, info.tcpi_probes),
                  .has_data_in_flight = info.tcpi_unacked > 0};
}

void abandon_connection(int socket) { (void)::shutdown(socket, SHUT_RDWR); }

}  // namespace p2p
