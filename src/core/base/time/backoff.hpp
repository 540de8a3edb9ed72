// Backoff: pauses between retries that double from `first` up to `longest`. It holds no state: the caller keeps either
// the number of failures or the last pause, and adds random jitter if it needs any.
//
//   constexpr Backoff retries{seconds(1), seconds(30)};
//   retries.pause(0), retries.pause(1), ...   // 1, 2, 4, 8, 16, 30, 30 s
//   pause = retries.after(pause);             // the same series, starting from a pause of zero
//
// Threads: any.
#pragma once

#include <algorithm>
#include <cstdint>

namespace p2p {

template <class Duration>
struct Backoff {
  Duration first;  ///< must be positive
  Duration longest;

  /// The pause that follows `previous`.
  [[nodiscard]] constexpr Duration after(Duration previous) const {
    return std::min(std::max(2 * previous, first), longest);
  }

  /// The pause after a failure that had `earlier_failures` in a row before it. No number is too large.
  [[nodiscard]] constexpr Duration pause(std::uint64_t earlier_failures) const {
    Duration result = std::min(first, longest);
    for (; earlier_failures > 0 && result < longest; --earlier_failures) result = after(result);
    return result;
  }
};

}  // namespace p2p
