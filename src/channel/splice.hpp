// Splice: copies bytes between two sockets in both directions, without looking at them. It reads from one only while the
// other takes what it has, so a slow reader slows the writer down. When one closes, the other gets what was read from it,
// and is closed too.
//
// Threads:  the loop's own.
// Lifetime: destroying it closes both sockets. `on_end` may destroy it.
// Limits:   one buffer of 128 KiB for each direction.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "net/loop.hpp"
#include "net/stream_socket.hpp"

namespace p2p {

struct SpliceEnd {
  StreamSocket socket;
  std::string read{};         ///< bytes already read from it
  bool is_websocket = false;  ///< the bytes travel in WebSocket messages, and this is the server's side
};

struct SpliceTotals {
  std::uint64_t from_first = 0, from_second = 0;  ///< bytes
};

class Splice {
 public:
  Splice(Loop& loop, SpliceEnd first, SpliceEnd second, std::function<void(const SpliceTotals&)> on_end);
  Splice(const Splice&) = delete;
  Splice& operator=(const Splice&) = delete;
  ~Splice();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;  // shared with pending asynchronous waits
};

}  // namespace p2p
