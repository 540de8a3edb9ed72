// RecentIntents: join and leave intents about unknown nodes, since an intent may arrive before the node's
// announcement. The latest intent for each name is kept for five minutes.
//
// Limits: `limit` names; above that the one updated longest ago is removed.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include <boost/unordered/unordered_flat_map.hpp>

#include "gossip/action.hpp"
#include "gossip/serf_message.hpp"

namespace p2p::gossip {

enum class IntentKind : std::uint8_t { join, leave };

struct RecentIntent {
  std::string node;
  IntentKind kind = IntentKind::join;
  LamportTime ltime = 0;
  TimePoint received_at = 0;
};

class RecentIntents {
 public:
  RecentIntents(std::size_t limit, std::int64_t keep_ms) : limit_(limit), keep_(keep_ms * milliseconds_us) {}

  /// False when an intent of the same or a later time is known.
  bool add(RecentIntent intent);
  /// Removes and returns the latest intent about `node`, which now has a record.
  [[nodiscard]] std::optional<RecentIntent> take(TimePoint now, std::string_view node);
  [[nodiscard]] std::size_t size() const noexcept { return by_name_.size(); }

 private:
  using Entry = std::list<RecentIntent>::iterator;
  void drop(Entry entry);

  std::size_t limit_;
  TimePoint keep_;
  std::list<RecentIntent> entries_;                             // ordered by time of arrival
  boost::unordered_flat_map<std::string_view, Entry> by_name_;  // the keys are views of the entries' strings
};

}  // namespace p2p::gossip
