// TraceReader: reads the calls from outside on all loops as they end, from its creation on.
//
// Threads: one. Lifetime: the rings outlive it.
#pragma once

#include <utility>
#include <vector>

#include "telemetry/trace_ring.hpp"

namespace p2p {

class TraceReader {
 public:
  explicit TraceReader(const std::vector<const TraceRing*>& rings) {
    for (const TraceRing* ring : rings) positions_.emplace_back(ring, ring->end());
  }

  struct Calls {
    std::vector<TracedCall> calls;
    std::uint64_t others = 0;  ///< that have ended as well
  };
  /// Since the last time, at most `limit` of each loop.
  [[nodiscard]] Calls read(std::size_t limit) {
    Calls found;
    for (auto& [ring, position] : positions_) found.others += ring->read_on(position, limit, found.calls);
    return found;
  }

 private:
  std::vector<std::pair<const TraceRing*, TraceRing::Position>> positions_;
};

}  // namespace p2p
