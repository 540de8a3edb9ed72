// ConcurrencyLimiter: limits how many calls of one method run at once (its max_concurrency). Up to twice as
// many more wait in a queue, first come first served; beyond that, calls are refused.
//
// Only methods with such a limit have one. A queued call is pinned, counted and timed like a running one: a
// reload lets it finish on the version it was sent to, and its deadline applies. A call counts until its work has
// ended, which can be later than its coroutine (concurrency_slot.hpp).
//
// Threads: the home loop. A method with a limiter runs there even if it is threadsafe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

namespace p2p {

struct CallRecord;

class ConcurrencyLimiter {
 public:
  explicit ConcurrencyLimiter(std::int64_t limit) : limit_(static_cast<std::size_t>(limit)) {}
  ConcurrencyLimiter(const ConcurrencyLimiter&) = delete;
  ConcurrencyLimiter& operator=(const ConcurrencyLimiter&) = delete;

  /// For calls that arrive from now on; queued calls are started by `admit_next`.
  void set_limit(std::int64_t limit) noexcept { limit_ = static_cast<std::size_t>(limit); }
  /// Throws overloaded when the queue is full.
  void check_capacity(const std::string& path) const;

  /// True: `record` may run. False: it is queued until `admit_next` returns it.
  [[nodiscard]] bool try_acquire(CallRecord& record);
  /// `record` has ended, whether it was running or queued.
  void release(CallRecord& record);
  /// The work that has outlived a running call has ended.
  void release_slot() noexcept { --running_; }
  /// The first queued call, if one more may run now; it then counts as running. Null otherwise.
  [[nodiscard]] CallRecord* admit_next();

  [[nodiscard]] std::size_t running() const noexcept { return running_; }
  [[nodiscard]] std::size_t waiting() const noexcept { return waiting_.size(); }

 private:
  std::size_t limit_, running_ = 0;
  std::deque<CallRecord*> waiting_;
};

}  // namespace p2p
