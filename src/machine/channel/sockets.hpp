// System calls for the sockets of channels. Threads: any.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {

/// Two connected Unix sockets, which are closed on exec.
[[nodiscard]] Result<std::pair<UniqueFd, UniqueFd>> socket_pair();

struct LoopbackListener {
  UniqueFd socket;  ///< not blocking
  std::uint16_t port = 0;
};
/// Listens on 127.0.0.1; port 0 chooses a free one.
[[nodiscard]] Result<LoopbackListener> listen_on_loopback(std::uint16_t port);

/// The next connection of a non-blocking listening socket; none when no client is waiting.
[[nodiscard]] UniqueFd accept_connection(int listener);

/// Makes an idle TCP connection break about 25 s after its peer has vanished. Has no effect on a Unix socket.
void detect_dead_peer(const StreamSocket& socket);

inline constexpr std::size_t max_passed_descriptors = 4;
/// Sends one byte, and copies of the descriptors with it.
[[nodiscard]] Result<void> send_descriptors(int socket, const std::vector<UniqueFd>& descriptors);
[[nodiscard]] Result<std::vector<UniqueFd>> receive_descriptors(int socket);

}  // namespace p2p
