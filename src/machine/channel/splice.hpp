// splice_sockets: copies bytes between two sockets in both directions, without interpreting them. It reads from one only
// while the other takes what it has, so a slow reader slows the writer down. When one closes, the other gets what was
// read from it, and is closed too.
//
// An end with `reuse` is not closed. The close mark (channel_frame.hpp) then ends each direction, so the relay follows the
// lengths of the frames.
//
// Threads: any; it blocks.
// Limits:  one buffer of 256 KiB for each direction, and two more for each socket with TLS.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "net/http_server/http_server.hpp"

namespace p2p {

struct SpliceEnd {
  StreamSocket socket;
  std::string read{};         ///< bytes already read from it
  bool is_websocket = false;  ///< the bytes travel in WebSocket messages, and this is the server's side
  ConnectionReuse reuse{};    ///< gets the socket if the close mark has passed it in both directions
  std::function<void()> on_input{};  ///< called on the relay's thread when bytes have been read from it
};

struct SpliceTotals {
  std::uint64_t from_first = 0, from_second = 0;  ///< bytes
};

/// Returns when both sockets are done, or at once when the descriptor `stop` is readable.
[[nodiscard]] SpliceTotals splice_sockets(SpliceEnd first, SpliceEnd second, int stop);

}  // namespace p2p
