// Copies bytes between a channel and descriptors in both directions; both ends of `forward` use it. Each direction ends
// by itself, with the frame `end`, as a TCP connection can.
//
// Threads: any; it blocks. Limits: one frame for each direction.
#pragma once

#include <functional>

#include "channel/channel.hpp"

namespace p2p {

struct ForwardedStreams {
  int in = -1, out = -1;             ///< not blocking
  std::function<void()> end_output;  ///< the other side has sent everything
  bool waits_for_input = true;       ///< false: it is done when the output has ended
  int interrupt = -1;                ///< it fails with `cancelled` when this descriptor is readable
};

/// Succeeds when both directions have ended and all bytes were passed on.
[[nodiscard]] Result<void> forward_bytes(Channel& channel, const ForwardedStreams& streams);

/// The same for a TCP connection. After an error it is reset, so that its peer cannot take that for the end of the data.
[[nodiscard]] Result<void> forward_socket(Channel& channel, StreamSocket socket, int interrupt = -1);

}  // namespace p2p
