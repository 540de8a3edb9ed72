// The failover time of an exclusive service: how long its successor waits after the last renewal of the lease. The other
// times of a lease follow from it (docs/reference/exclusive-services.md).
#pragma once

#include <chrono>

namespace p2p {

/// The default is also the longest, and the only one that nodes below protocol level 14 know.
inline constexpr std::chrono::milliseconds shortest_failover{10'000}, default_failover{40'000};

/// The last quarter allows for clocks that run at different rates, and for the time that killing takes.
[[nodiscard]] constexpr std::chrono::milliseconds lease_length(std::chrono::milliseconds failover) {
  return failover * 3 / 4;
}

struct Failover {
  std::chrono::milliseconds setting = default_failover;
  std::chrono::milliseconds longest = default_failover;  ///< of the settings whose grants may still be in use
};

}  // namespace p2p
