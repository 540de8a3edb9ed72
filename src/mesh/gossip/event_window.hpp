// EventWindow: the user events of the last 512 Lamport times. It ensures that each event is delivered once,
// however often it arrives, and provides past events for push/pulls with nodes that missed some.
//
// Limits: 64 events per Lamport time, and `max_bytes` for all names and payloads together. Above that the
//         oldest times are removed, and events that old are no longer accepted, since they could not be
//         recognised as duplicates.
#pragma once

#include <map>
#include <vector>

#include "gossip/serf_message.hpp"

namespace p2p::gossip {

class EventWindow {
 public:
  static constexpr std::size_t max_of_one_time = 64;

  explicit EventWindow(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  /// False when the event must not be delivered: a duplicate, or too old. `clock`: the event clock, which has
  /// already witnessed this event.
  [[nodiscard]] bool add(const UserEvent& event, LamportTime clock);
  /// Ignores all events before `first`.
  void ignore_before(LamportTime first);

  [[nodiscard]] std::vector<PastEvents> past() const;
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

 private:
  using Times = std::map<LamportTime, std::vector<PastEvents::Event>>;
  void drop(Times::iterator time);

  std::size_t max_bytes_;
  std::size_t bytes_ = 0;
  LamportTime oldest_accepted_ = 0;  // earlier events are not delivered
  Times times_;
};

}  // namespace p2p::gossip
