#include "gossip/dissemination.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "gossip/codec.hpp"

namespace p2p::gossip {
namespace {

std::uint32_t retransmit_limit(const SwimConfig& config, std::size_t n) {
  const auto tenfolds = static_cast<std::uint32_t>(std::ceil(std::log10(static_cast<double>(n) + 1)));
  return config.retransmit_mult * std::max(tenfolds, config.min_retransmit_scale);
}

}  // namespace

Dissemination::Dissemination(const SwimConfig& config)
    : config_(config),
      member_updates_(config.queue_entries),
      user_messages_{BroadcastQueue(config.queue_entries), BroadcastQueue(config.queue_entries),
                     BroadcastQueue(config.queue_entries)} {}

void Dissemination::broadcast_about(std::string node, Message message) {
  const std::size_t length = encoded_size(message);
  member_updates_.add(std::move(node), std::move(message), length);
}

BroadcastQueue::Ticket Dissemination::broadcast(BroadcastPriority priority, Bytes serf_message) {
  Message message = User{std::move(serf_message)};
  const std::size_t length = encoded_size(message);
  return user_messages_[static_cast<std::size_t>(priority)].add({}, std::move(message), length);
}

bool Dissemination::empty() const noexcept {
  return member_updates_.empty() && std::ranges::all_of(user_messages_, &BroadcastQueue::empty);
}

void Dissemination::piggyback(std::vector<Message>& parts, std::size_t n) {
  if (empty()) return;  // the usual case: skip computing the sizes
  std::size_t used = config_.encryption_bytes + compound_overhead;
  for (const Message& part : parts) used += compound_part_overhead + encoded_size(part);
  if (used >= config_.packet_bytes) return;
  std::size_t room = config_.packet_bytes - used;
  const std::uint32_t times = retransmit_limit(config_, n);
  room -= member_updates_.fill(parts, room, compound_part_overhead, times);
  for (BroadcastQueue& queue : user_messages_) room -= queue.fill(parts, room, compound_part_overhead, times);
}

}  // namespace p2p::gossip
