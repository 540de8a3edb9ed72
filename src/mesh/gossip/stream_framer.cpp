#include "gossip/stream_framer.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "gossip/message_reader.hpp"

namespace p2p::gossip {

Result<std::size_t> StreamFramer::message_size(std::string_view received) {
  if (received.empty()) return 1;
  switch (static_cast<MessageType>(received.front())) {
    case MessageType::encrypt: return encrypted_size(received);
    case MessageType::ping:
    case MessageType::ack:
    case MessageType::compress:
    case MessageType::error: return plain_size(received, false);
    case MessageType::push_pull:
    case MessageType::user: return plain_size(received, true);
    case MessageType::indirect_ping:
    case MessageType::suspect:
    case MessageType::alive:
    case MessageType::dead:
    case MessageType::compound:
    case MessageType::nack:
    case MessageType::has_crc:
    case MessageType::label: break;
  }
  return fail(Errc::parse_error,
              fmt::format("a TCP connection carried a gossip message of the unexpected type {}",
                          static_cast<unsigned char>(received.front())));
}

Result<std::size_t> StreamFramer::encrypted_size(std::string_view received) const {
  if (received.size() < frame_header_size) return frame_header_size;
  std::size_t size = 0;
  for (const char byte : received.substr(1, 4)) size = size << 8 | static_cast<unsigned char>(byte);
  if (size > limit_)
    return fail(Errc::too_large,
                fmt::format("an encrypted gossip message exceeds the limit of {} bytes", limit_));
  return frame_header_size + size;
}

// Skips the values received so far. A value that has begun is assumed to be complete: `next_value_` may lie
// beyond `received`.
Result<std::size_t> StreamFramer::plain_size(std::string_view received, bool has_header) {
  while (true) {
    const std::uint64_t least = next_value_ + values_left_ + trailing_bytes_;
    if (least > limit_)
      return fail(Errc::too_large,
                  fmt::format("a gossip message received over TCP exceeds the limit of {} bytes", limit_));
    if (values_left_ == 0 && (header_read_ || !has_header)) return least;
    if (next_value_ + std::min<std::uint64_t>(values_left_, 1) > received.size()) return least;
    if (values_left_ == 0) {
      if (auto fine = read_header(received); !fine) return fail(std::move(fine.error()));
      continue;
    }
    const MsgpackHead head = msgpack_head(received.substr(next_value_));
    if (head.kind == MsgpackHead::Kind::invalid)
      return fail(Errc::parse_error, "the gossip message has an invalid MessagePack type");
    if (head.kind == MsgpackHead::Kind::incomplete) return least + head.size - 1;
    next_value_ += head.size + head.bytes_after();
    values_left_ += head.values_after() - 1;
  }
}

// Reads what follows the first map of a push/pull or User message.
Result<void> StreamFramer::read_header(std::string_view received) {
  MsgpackReader in(received.substr(1, next_value_ - 1));
  if (static_cast<MessageType>(received.front()) == MessageType::push_pull) {
    const PushPullHeader header = read_push_pull_header(in);
    values_left_ = header.nodes;
    trailing_bytes_ = header.user_state_size;
  } else {
    trailing_bytes_ = read_user_size(in);
  }
  if (!in.ok()) return fail(Errc::parse_error, std::string(in.error()));
  trailing_bytes_ =
      // Avoids overflow; with the type byte it still exceeds the limit.
      std::min<std::uint64_t>(trailing_bytes_, limit_);
  header_read_ = true;
  return {};
}

}  // namespace p2p::gossip
