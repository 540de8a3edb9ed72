// Dissemination: all queued broadcasts (docs/protocol/gossip.md, section 8): updates about members first,
// then Serf's messages in three priorities. It fills packets; SwimCore decides when to send them, and to
// whom.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "gossip/broadcast_queue.hpp"
#include "gossip/config.hpp"

namespace p2p::gossip {

/// The priorities of Serf's messages, highest first.
enum class BroadcastPriority : std::uint8_t { intents = 0, queries = 1, events = 2 };

class Dissemination {
 public:
  explicit Dissemination(const SwimConfig& config);

  /// Queues an update about `node`, replacing an older one.
  void broadcast_about(std::string node, Message message);
  BroadcastQueue::Ticket broadcast(BroadcastPriority priority, Bytes serf_message);

  [[nodiscard]] bool empty() const noexcept;
  [[nodiscard]] std::size_t queued_updates() const noexcept { return member_updates_.size(); }
  [[nodiscard]] bool has_message_about(std::string_view node) const {
    return member_updates_.has_message_about(node);
  }
  [[nodiscard]] bool is_queued(BroadcastPriority priority, BroadcastQueue::Ticket ticket) const noexcept {
    return user_messages_[static_cast<std::size_t>(priority)].is_queued(ticket);
  }

  /// Piggybacks queued messages onto a packet with these parts, as far as they fit. `n`: the size of the
  /// cluster.
  void piggyback(std::vector<Message>& parts, std::size_t n);

 private:
  const SwimConfig& config_;
  BroadcastQueue member_updates_;
  std::array<BroadcastQueue, 3> user_messages_;
};

}  // namespace p2p::gossip
