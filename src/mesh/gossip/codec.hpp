// Codec: encodes and decodes messages (docs/protocol/gossip.md, sections 2 to 5 and 9). Messages are written
// without compression, checksum and label. Read is what Serf agents send: checksum around compression around
// compound, each optional, in this order. Encryption is the Keyring's.
//
// Input is checked against gossip/limits.hpp before memory is allocated. An invalid message is rejected with
// the reason. In a compound or push/pull only the invalid part is skipped: an old agent with one broken
// record must not prevent a cluster from joining.
//
// Threads: any; there is no state.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "gossip/limits.hpp"
#include "gossip/message.hpp"

namespace p2p::gossip {

/// The first byte of each message.
enum class MessageType : std::uint8_t {
  ping = 0,
  indirect_ping = 1,
  ack = 2,
  suspect = 3,
  alive = 4,
  dead = 5,
  push_pull = 6,
  compound = 7,
  user = 8,
  compress = 9,
  encrypt = 10,
  nack = 11,
  has_crc = 12,
  error = 13,
  label = 244
};

// -- encoding

/// A message as sent in a datagram.
[[nodiscard]] Bytes encode(const Message& message);
/// A message as sent on a stream. Only User differs: on a stream it includes its length.
[[nodiscard]] Bytes encode_stream(const Message& message);
/// A datagram of 1 to 255 parts of less than 64 KiB each; several parts are written as a compound.
[[nodiscard]] Bytes encode_packet(std::span<const Message> parts);

/// The sizes of these results, without encoding them.
[[nodiscard]] std::size_t encoded_size(const Message& message);
[[nodiscard]] std::size_t encoded_stream_size(const Message& message);
[[nodiscard]] std::size_t encoded_packet_size(std::span<const Message> parts);

inline constexpr std::size_t compound_overhead = 2;       ///< bytes per compound
inline constexpr std::size_t compound_part_overhead = 2;  ///< bytes per part of a compound

// -- decoding

/// Counts what was skipped in a message that is otherwise valid.
struct SkippedParts {
  std::uint32_t truncated = 0;  ///< parts of a compound missing at the end of the datagram
  std::uint32_t invalid = 0;    ///< invalid parts, or invalid nodes of a push/pull
};

/// The messages of a datagram, at least one.
[[nodiscard]] Result<std::vector<Message>> decode_packet(std::string_view datagram,
                                                         SkippedParts* skipped = nullptr);
/// The message of a stream, complete (gossip/stream_framer.hpp) and decrypted. `limit` applies to the
/// decompressed size. Bytes after the message are ignored.
[[nodiscard]] Result<Message> decode_stream(std::string_view message, std::size_t limit = stream_limit,
                                            SkippedParts* skipped = nullptr);

}  // namespace p2p::gossip
