// PartitionDetector: whether this node is cut off from most of the cluster ("detached"). It is when six of
// its last ten probes failed, or more than a third of the members died within a minute; no longer when fewer
// than two of the last ten probes failed and those deaths are older.
//
// If all other members have died, there is nothing to probe: the node stays detached until a member returns
// or the dead ones are forgotten.
//
// No I/O. The result is only reported; it changes no behaviour.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "gossip/serf_core.hpp"

namespace p2p {

class PartitionDetector {
 public:
  static constexpr gossip::TimePoint recent_death_window = 60 * gossip::seconds_us;

  struct Observation {
    std::uint32_t probes_failed = 0;  ///< of the last ten probes
    std::size_t members = 0;          ///< alive, suspected and recently dead ones, including this node
    std::size_t recently_dead = 0;
    std::size_t unreachable = 0;  ///< suspected or dead members, for however long; without those that left
  };
  enum class Change : std::uint8_t { none, began, ended };

  [[nodiscard]] static Observation observe(std::span<const gossip::Member> members,
                                           std::uint32_t probes_failed, gossip::TimePoint now);
  /// Returns whether this observation changes the result.
  Change update(const Observation& observation);
  [[nodiscard]] bool detached() const noexcept { return detached_; }

 private:
  bool detached_ = false;
};

}  // namespace p2p
