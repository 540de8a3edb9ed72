// The messages on the first stream of a tunnel: JSON objects behind their length, compressed when they are long
// (docs/protocol/tunnels.md).
//
// Threads: one at a time. No I/O.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p {

/// Bytes of JSON: a node sends its row or an event, a hub the rows of all members.
inline constexpr std::size_t max_node_message = std::size_t{16} * 1024,
                             max_hub_message = std::size_t{16} << 20U;

[[nodiscard]] std::string encode_tunnel_message(const Value& message);

class TunnelMessageReader {
 public:
  explicit TunnelMessageReader(std::size_t max_size) : max_size_(max_size) {}

  void add(std::string_view bytes) { unread_ += bytes; }
  /// Nothing while the next message is incomplete. After an error the stream is useless.
  [[nodiscard]] Result<std::optional<Value>> next();

 private:
  const std::size_t max_size_;
  std::string unread_;
};

/// The text of a member, cut to `most` bytes and without control characters; empty if it is no text.
[[nodiscard]] std::string message_text(const Value& member, std::size_t most = 500);

}  // namespace p2p
