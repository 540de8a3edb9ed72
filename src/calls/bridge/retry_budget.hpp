// RetryBudget: limits how many calls may be retried: a tenth of the calls of the last ten seconds, and at
// least ten. When many calls fail at once, retries would only add to the overload.
//
// Pure. Threads: one.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/time/clock.hpp"

namespace p2p {

class RetryBudget {
 public:
  static constexpr std::size_t window_seconds = 10;  ///< seconds
  static constexpr std::uint64_t min_retries = 10;

  void count_call(Instant now) { ++at(now).calls; }
  /// Whether one more retry is allowed; if so, it is counted.
  [[nodiscard]] bool try_take(Instant now) {
    Second& second = at(now);
    std::uint64_t calls = 0, retries = 0;
    for (const Second& bucket : seconds_) {
      calls += bucket.calls;
      retries += bucket.retries;
    }
    if (retries >= std::max<std::uint64_t>(min_retries, calls / 10)) return false;
    ++second.retries;
    return true;
  }

 private:
  struct Second {
    std::uint64_t calls = 0, retries = 0;
  };
  Second& at(Instant now) {
    const std::int64_t second = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch()).count();
    for (std::int64_t gone = 0; last_ < second && gone < static_cast<std::int64_t>(window_seconds); ++gone)
      seconds_[static_cast<std::size_t>(++last_) % window_seconds] = {};
    if (last_ < second) last_ = second;
    return seconds_[static_cast<std::size_t>(second) % window_seconds];
  }

  std::array<Second, window_seconds> seconds_{};
  std::int64_t last_ = 0;
};

}  // namespace p2p
