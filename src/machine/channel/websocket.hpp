// The server's side of WebSocket (RFC 6455) as the carrier of a byte stream, for browsers. Message boundaries mean
// nothing, so no message is ever buffered. No I/O. Threads: one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace p2p {

enum class WebSocketOpcode : std::uint8_t {
  continuation = 0,
  text = 1,
  binary = 2,
  close = 8,
  ping = 9,
  pong = 10
};

/// The value of Sec-WebSocket-Accept for the client's Sec-WebSocket-Key.
[[nodiscard]] std::string websocket_accept(std::string_view key);

[[nodiscard]] std::string websocket_frame(WebSocketOpcode opcode, std::string_view payload);

class WebSocketDecoder {
 public:
  /// Appends the payload of data frames to `out`. False once the client has closed or has broken the protocol.
  [[nodiscard]] bool feed(std::string_view bytes, std::string& out);
  /// The frame that answers the latest ping; empty without one. Whoever sends it clears it.
  [[nodiscard]] std::string& pong() noexcept { return pong_; }

 private:
  [[nodiscard]] std::size_t head_size() const;
  [[nodiscard]] WebSocketOpcode opcode() const { return static_cast<WebSocketOpcode>(head_[0] & 0x0F); }
  [[nodiscard]] bool is_control() const { return opcode() >= WebSocketOpcode::close; }
  [[nodiscard]] bool read_head();
  [[nodiscard]] bool end_frame();

  std::string head_, control_, pong_;
  std::uint64_t length_ = 0, received_ = 0;  // of the current frame's payload
};

}  // namespace p2p
