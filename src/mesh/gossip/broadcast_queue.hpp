// BroadcastQueue: messages for all nodes, each sent a limited number of times. Order: fewest transmissions,
// then longest, then newest. Each packet is filled with the best messages that fit.
//
// Limits: at most `limit` messages; above that the one sent most often is dropped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "gossip/message.hpp"

namespace p2p::gossip {

class BroadcastQueue {
 public:
  using Ticket = std::uint64_t;  ///< identifies a message in this queue; never 0

  explicit BroadcastQueue(std::size_t limit) : limit_(limit) {}

  /// `length`: encoded size of the message. It replaces the queued message about the same node; with an empty
  /// `node` it replaces none.
  Ticket add(std::string node, Message message, std::size_t length);

  /// Appends messages to `parts` that fit into `room` bytes, each with an overhead of `per_part`. Messages
  /// that have been sent `max_transmits` times are removed from the queue. Returns the number of bytes used.
  std::size_t fill(std::vector<Message>& parts, std::size_t room, std::size_t per_part,
                   std::uint32_t max_transmits);

  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  /// Whether the message still has transmissions left (and was not replaced or dropped). Takes linear time.
  [[nodiscard]] bool is_queued(Ticket ticket) const noexcept;
  [[nodiscard]] bool has_message_about(std::string_view node) const { return by_node_.contains(node); }

 private:
  struct Order {
    std::uint32_t transmits;
    std::size_t length;
    Ticket ticket;
    bool operator<(const Order& other) const noexcept {
      if (transmits != other.transmits) return transmits < other.transmits;
      if (length != other.length) return length > other.length;
      return ticket > other.ticket;
    }
  };
  struct Entry {
    std::string node;
    Message message;
  };
  using Entries = std::map<Order, Entry>;

  void remove(Entries::iterator entry);
  void put_back(Entries::node_type sent, std::uint32_t max_transmits);

  std::size_t limit_;
  Ticket last_ = 0;
  Entries entries_;
  // The keys are views of the entries' strings, which stay in place while an entry changes its order.
  boost::unordered_flat_map<std::string_view, Order> by_node_;
};

}  // namespace p2p::gossip
