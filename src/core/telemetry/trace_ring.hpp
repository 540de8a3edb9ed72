// TraceRing: the last calls from outside on one loop, for GET /traces. A call that was forwarded to other
// nodes leaves a record on each of them with the same trace id and the id of its parent span, so that
// together they form a tree.
//
// Up to `max_unsampled_per_second` calls are all kept. Beyond that one in 64 is kept, chosen by its trace id,
// so that all nodes keep the same ones, and every failed call. Calls between services of one node are not
// recorded, since recording would cost more than the call.
//
// Threads: `should_keep` and `leave_out` its loop's; the rest any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "base/threads/tally.hpp"
#include "base/time/clock.hpp"
#include "telemetry/span_queue.hpp"
#include "telemetry/traced_call.hpp"

namespace p2p {

class TraceRing {
 public:
  static constexpr std::size_t capacity = 1000;
  static constexpr std::uint32_t max_unsampled_per_second = 100;

  /// Whether a call of this trace that starts now is recorded if it succeeds.
  [[nodiscard]] bool should_keep(std::uint64_t trace, Instant now) noexcept {
    const std::int64_t second = now.time_since_epoch().count() / 1'000'000'000;
    if (second != second_) {
      second_ = second;
      calls_in_second_ = 0;
    }
    return ++calls_in_second_ <= max_unsampled_per_second || (trace & 63) == 0;
  }
  void add(TracedCall call);
  /// Sampled calls go there as well. Set before the first call; null: no export.
  void export_to(SpanQueue* queue) noexcept { queue_ = queue; }
  [[nodiscard]] SpanQueue* export_queue() const noexcept { return queue_; }
  /// Counts a call that has ended and is not recorded.
  void leave_out() noexcept { ++left_out_; }
  /// Newest first.
  [[nodiscard]] std::vector<TracedCall> all() const;

  /// How far a reader has read.
  struct Position {
    std::uint64_t added = 0, left_out = 0;
  };
  [[nodiscard]] Position end() const;
  /// Appends the newest calls since `position`, oldest first, and moves it to the end. Returns how many others
  /// have ended since.
  std::uint64_t read_on(Position& position, std::size_t limit, std::vector<TracedCall>& calls) const;

 private:
  SpanQueue* queue_ = nullptr;
  std::int64_t second_ = 0;  // the second in which `calls_in_second_` calls started
  std::uint32_t calls_in_second_ = 0;
  mutable std::mutex mutex_;
  std::vector<TracedCall> calls_;
  std::size_t next_ = 0;  // index of the next record to be written
  std::uint64_t added_ = 0;
  Tally left_out_;
};

}  // namespace p2p
