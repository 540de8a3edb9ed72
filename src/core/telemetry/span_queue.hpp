// SpanQueue: finished calls that wait for their export. A full queue drops new ones, so that a call never waits.
//
// Threads: any; `on_batch` is set before the first call.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <mutex>
#include <utility>
#include <vector>

#include "telemetry/traced_call.hpp"

namespace p2p {

class SpanQueue {
 public:
  /// `batch`: so many spans are sent at once.
  SpanQueue(std::size_t capacity, std::size_t batch) : capacity_(capacity), batch_(batch) {}

  /// Called whenever a whole batch waits, by the thread that added its last span.
  void on_batch(std::function<void()> notify) { notify_ = std::move(notify); }

  void add(TracedCall call) {
    std::size_t size = 0;
    {
      const std::lock_guard lock(mutex_);
      if (calls_.size() < capacity_) {
        calls_.push_back(std::move(call));
        size = calls_.size();
      }
    }
    if (size == 0) dropped_.fetch_add(1, std::memory_order_relaxed);
    if (size == batch_ && notify_) notify_();
  }

  /// The oldest ones, at most a batch.
  [[nodiscard]] std::vector<TracedCall> take_batch() {
    const std::lock_guard lock(mutex_);
    const auto end = calls_.begin() + static_cast<std::ptrdiff_t>(std::min(batch_, calls_.size()));
    std::vector<TracedCall> taken(std::make_move_iterator(calls_.begin()), std::make_move_iterator(end));
    calls_.erase(calls_.begin(), end);
    return taken;
  }

  [[nodiscard]] std::size_t size() const {
    const std::lock_guard lock(mutex_);
    return calls_.size();
  }
  [[nodiscard]] std::uint64_t dropped() const noexcept { return dropped_.load(std::memory_order_relaxed); }

 private:
  const std::size_t capacity_, batch_;
  std::function<void()> notify_;
  std::atomic<std::uint64_t> dropped_{0};
  mutable std::mutex mutex_;
  std::vector<TracedCall> calls_;
};

}  // namespace p2p
