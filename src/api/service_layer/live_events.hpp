// LiveEvents: the last 10,000 events of the cluster and of this node's services, for GET /events. Each has a
// number. A reader keeps the number of the last event it has seen and asks for the next one, so there is no
// queue per reader; one that falls too far behind can tell from `has_all_after`.
//
// The id of an event is <epoch>-<sequence>. The epoch is different after each start of the node, because the
// numbers start again.
//
// Threads: the main loop.
// Limits:  an event takes about 500 bytes, and more for a node with many tags or services.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"
#include "bridge/node_selector.hpp"

namespace p2p {

enum class EventTopic : std::uint8_t { nodes, services };

struct LiveEvent {
  std::uint64_t sequence = 0;
  EventTopic topic = EventTopic::nodes;
  WallTime time{};
  /// What filters read of the node's row at the time of the event, as JSON: a fraction of the memory of a NodeRow.
  std::string node;
  std::string text;  ///< in the format of server-sent events

  [[nodiscard]] bool is_of(const NodeSelector& nodes) const;
};

class LiveEvents {
 public:
  static constexpr std::size_t default_capacity = 10'000;
  using EventPtr = std::shared_ptr<const LiveEvent>;

  /// `epoch` consists of letters and digits.
  explicit LiveEvents(std::string epoch, std::size_t capacity = default_capacity)
      : epoch_(std::move(epoch)), capacity_(capacity) {}

  /// Adds a `timestamp` to `data` and stores the event. Calls the listener inside.
  void publish(EventTopic topic, Value data, const NodeRow& node, WallTime now);

  [[nodiscard]] std::uint64_t newest() const noexcept { return newest_; }
  /// The first stored event after number `sequence`; null when there is none.
  [[nodiscard]] EventPtr after(std::uint64_t sequence) const;
  /// Whether all events after `sequence` are still stored.
  [[nodiscard]] bool has_all_after(std::uint64_t sequence) const noexcept {
    return sequence <= newest_ && sequence + events_.size() >= newest_;
  }

  /// The number before the oldest stored event: reading from here gives all of them.
  [[nodiscard]] std::uint64_t before_oldest() const noexcept { return newest_ - events_.size(); }

  [[nodiscard]] std::string id_of(std::uint64_t sequence) const {
    return epoch_ + '-' + std::to_string(sequence);
  }
  /// The number in an event id; none when the id is of another run, or events after it are no longer stored.
  [[nodiscard]] std::optional<std::uint64_t> find(std::string_view id) const;

  /// Whether the id was made since this node started.
  [[nodiscard]] bool is_of_this_run(std::string_view id) const noexcept {
    return id.starts_with(epoch_) && id.substr(epoch_.size()).starts_with('-');
  }

  /// Called for each event. There is one listener; null removes it.
  void on_event(std::function<void()> listener) { listener_ = std::move(listener); }

 private:
  const std::string epoch_;
  const std::size_t capacity_;
  std::deque<EventPtr> events_;
  std::uint64_t newest_ = 0;
  std::function<void()> listener_;
};

}  // namespace p2p
