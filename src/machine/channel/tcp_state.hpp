// What the kernel knows about the other end of a TCP connection. Keep-alives stop while data waits to be sent, and
// TCP_USER_TIMEOUT would also break a connection whose reader only pauses, so channels look for themselves.
//
// Threads: any.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

namespace p2p {

struct TcpState {
  static constexpr std::chrono::seconds max_silence{28};

  std::chrono::milliseconds since_data{}, since_acknowledgement{};  ///< received from the other end
  unsigned unanswered = 0;                                          ///< retransmissions or probes in a row
  bool has_data_in_flight = false;

  /// The machine of a reader that pauses still answers probes, however rarely they are sent.
  [[nodiscard]] bool is_lost() const {
    return unanswered >= 2 && std::min(since_data, since_acknowledgement) >= max_silence;
  }
  /// How long ago data last moved in either direction.
  [[nodiscard]] std::chrono::milliseconds since_progress() const {
    return has_data_in_flight ? std::min(since_data, since_acknowledgement) : since_data;
  }
};

/// None for a Unix socket.
[[nodiscard]] std::optional<TcpState> read_tcp_state(int socket);

/// Ends reading and writing, and wakes any thread that waits for the socket.
void abandon_connection(int socket);

}  // namespace p2p
