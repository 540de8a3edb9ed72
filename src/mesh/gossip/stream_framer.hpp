// StreamFramer: determines the length of a stream's single message while it is being received. An encrypted
// message starts with its length; an unencrypted one ends where its MessagePack ends. No byte is examined
// twice, so a message that arrives byte by byte costs no more than one that arrives at once.
//
// It neither stores nor decrypts anything.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/result.hpp"
#include "gossip/limits.hpp"

namespace p2p::gossip {

inline constexpr std::size_t frame_header_size = 5;  ///< of an encrypted message: type and 4 bytes of length

class StreamFramer {
 public:
  /// `limit`: the largest message in bytes, without its header.
  explicit StreamFramer(std::size_t limit = stream_limit) : limit_(limit) {}

  /// Returns the length of the message, as far as it is known. If `received` has at least that many bytes,
  /// the message is complete; otherwise at least that many are needed. Each call must be given the same bytes
  /// as the previous one, and more. An error is final.
  [[nodiscard]] Result<std::size_t> message_size(std::string_view received);

 private:
  [[nodiscard]] Result<std::size_t> encrypted_size(std::string_view received) const;
  [[nodiscard]] Result<std::size_t> plain_size(std::string_view received, bool has_header);
  [[nodiscard]] Result<void> read_header(std::string_view received);

  std::size_t limit_;
  std::uint64_t next_value_ = 1;      // offset of the next value
  std::uint64_t values_left_ = 1;     // values still to come; at least one byte each
  std::uint64_t trailing_bytes_ = 0;  // bytes after the last value
  bool header_read_ = false;
};

}  // namespace p2p::gossip
