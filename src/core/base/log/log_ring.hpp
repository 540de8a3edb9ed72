// LogRing: the last lines of the log, for GET /logs. Limited by lines and by bytes; the oldest are dropped
// first.
//
// Lines are numbered without gaps. A reader that remembers the last number it has seen continues from there:
// it misses nothing, sees nothing twice, and recognizes dropped lines by the gap. So readers need no queues
// of their own.
//
// Threads: any. Readers get shared lines; the lock is held for copying a few hundred pointers at most.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "base/log/log_line.hpp"

namespace p2p {

class LogRing {
 public:
  using Line = std::shared_ptr<const LogLine>;

  /// `lines` 0 keeps nothing. `bytes` counts texts and their overhead.
  explicit LogRing(std::size_t lines = 10'000, std::size_t bytes = 8 * 1024 * 1024)
      : max_lines_(lines), max_bytes_(bytes) {}

  /// Returns the line with its number.
  Line add(LogLine line);

  /// The number of the newest line, 0 before the first.
  [[nodiscard]] std::uint64_t newest() const;
  /// The number of the oldest line still kept; newest() + 1 when there is none.
  [[nodiscard]] std::uint64_t oldest() const;

  static constexpr std::size_t batch = 256;
  /// Up to `batch` lines after number `after`, in order, as far as they are still kept.
  [[nodiscard]] std::vector<Line> read_after(std::uint64_t after) const;
  /// Up to `batch` lines before number `before`, newest first.
  [[nodiscard]] std::vector<Line> read_before(std::uint64_t before) const;

  /// Calls `callback` once when a line after number `after` exists, immediately if it does already. Replaces
  /// the earlier callback of the same `reader`; an empty one removes it. It runs on the thread that writes the
  /// line and must not call LogRing, only post.
  void notify_after(const void* reader, std::uint64_t after, std::function<void()> callback);

 private:
  [[nodiscard]] std::uint64_t oldest_locked() const { return last_ - lines_.size() + 1; }

  const std::size_t max_lines_, max_bytes_;
  mutable std::mutex mutex_;  // guards all below
  std::deque<Line> lines_;
  std::size_t bytes_ = 0;
  std::uint64_t last_ = 0;
  std::map<const void*, std::function<void()>> on_line_;  // by reader
};

}  // namespace p2p
