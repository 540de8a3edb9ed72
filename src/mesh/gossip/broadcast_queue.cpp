#include "gossip/broadcast_queue.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "gossip/limits.hpp"

namespace p2p::gossip {

BroadcastQueue::Ticket BroadcastQueue::add(std::string node, Message message, std::size_t length) {
  if (const auto old = by_node_.find(node); old != by_node_.end()) remove(entries_.find(old->second));
  const Order order{0, length, ++last_};
  const auto entry = entries_.emplace(order, Entry{std::move(node), std::move(message)}).first;
  if (!entry->second.node.empty()) by_node_.emplace(entry->second.node, order);
  if (entries_.size() > limit_) remove(std::prev(entries_.end()));
  return last_;
}

void BroadcastQueue::remove(Entries::iterator entry) {
  if (!entry->second.node.empty()) by_node_.erase(std::string_view(entry->second.node));
  entries_.erase(entry);
}

std::size_t BroadcastQueue::fill(std::vector<Message>& parts, std::size_t room, std::size_t per_part,
                                 std::uint32_t max_transmits) {
  std::vector<Entries::node_type> sent;
  std::size_t used = 0;
  std::uint32_t tier = 0;
  while (room - used > per_part && parts.size() < part_limit) {
    const std::size_t fits = room - used - per_part;
    const auto best = entries_.lower_bound(Order{tier, fits, std::numeric_limits<Ticket>::max()});
    if (best == entries_.end()) break;
    if (best->first.transmits > tier) {  // nothing with this number of transmissions fits: try the next
      tier = best->first.transmits;
      continue;
    }
    used += best->first.length + per_part;
    parts.push_back(best->second.message);
    sent.push_back(entries_.extract(best));
  }
  for (Entries::node_type& entry : sent) put_back(std::move(entry), max_transmits);
  return used;
}

void BroadcastQueue::put_back(Entries::node_type sent, std::uint32_t max_transmits) {
  const std::string& node = sent.mapped().node;
  if (++sent.key().transmits >= max_transmits) {
    if (!node.empty()) by_node_.erase(std::string_view(node));
    return;
  }
  if (!node.empty()) by_node_.find(std::string_view(node))->second = sent.key();
  entries_.insert(std::move(sent));
}

bool BroadcastQueue::is_queued(Ticket ticket) const noexcept {
  return std::ranges::any_of(entries_, [&](const auto& entry) { return entry.first.ticket == ticket; });
}

}  // namespace p2p::gossip
