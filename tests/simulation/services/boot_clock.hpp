// BootClock: while it exists, CLOCK_BOOTTIME is the simulated time, so that leases and the real ProcessFence follow it.
//
// On other threads that clock stands at 0. The thread of a fence therefore never kills, which could not be replayed.
// Process::watch asks the fence instead.
#pragma once

#include "base/time/clock.hpp"

namespace p2p::sim {

class BootClock {
 public:
  explicit BootClock(const Clock& clock);
  BootClock(const BootClock&) = delete;
  BootClock& operator=(const BootClock&) = delete;
  ~BootClock();
};

}  // namespace p2p::sim
