// ManualClock: a clock that only changes when the test advances it.
//
// Threads: the test's.
#pragma once

#include "base/time/clock.hpp"

namespace p2p {

class ManualClock final : public Clock {
 public:
  [[nodiscard]] Instant now() const override { return Instant(since_start_); }
  [[nodiscard]] Instant coarse_now() const override { return Instant(since_start_); }
  [[nodiscard]] WallTime wall() const override {
    return WallTime(std::chrono::sys_days(std::chrono::year(2026) / 11 / 22)) +
           std::chrono::duration_cast<WallTime::duration>(since_start_ - begin);
  }

  void advance(std::chrono::nanoseconds duration) { since_start_ += duration; }

 private:
  static constexpr std::chrono::nanoseconds begin = std::chrono::hours(1);

  std::chrono::nanoseconds since_start_ = begin;
};

}  // namespace p2p
