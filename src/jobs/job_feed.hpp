// JobFeed: what a job shares with those who read its output: the log, who waits for new rows, how far each follower has
// come, and the end.
//
// A follower holds the job back when it is too far behind, so that nothing is removed from the log before it was read.
//
// Threads: the main loop, unless a function says otherwise.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>

#include "base/clock.hpp"
#include "jobs/job_log.hpp"

namespace p2p {

class JobFeed {
 public:
  /// How long a follower that left before the end still counts. Its connection may have broken, or was closed because its
  /// pager did not read. The command line tries to connect again for as long.
  static constexpr std::chrono::minutes time_to_return{5};

  explicit JobFeed(std::shared_ptr<const JobLog> rows) : log(std::move(rows)) {}

  /// The job has ended, and its log is complete. Called again when a lost node reports its outcome.
  void end(Value document);
  /// The node stops: readers get the error `draining`.
  void stop();
  void wake();

  /// The document of a job that has ended; else null. Any thread.
  [[nodiscard]] Value end_document() const;
  [[nodiscard]] bool is_stopping() const noexcept { return is_stopping_; }

  /// Keeps the log from its present beginning for a follower that is expected before `until`.
  void expect_follower(Instant until);
  /// These two: any thread. A new follower takes the place of one that is expected.
  void set_position(const void* follower, std::uint64_t position);
  void remove_follower(const void* follower, bool may_return);
  /// The position of the follower that is furthest behind; none without followers.
  [[nodiscard]] std::optional<std::uint64_t> slowest_position(Instant now);
  [[nodiscard]] bool has_followers() const;

  const std::shared_ptr<const JobLog> log;
  std::map<const void*, std::function<void()>> callbacks;  ///< of readers

 private:
  mutable std::mutex mutex_;  // protects the next three
  Value end_;
  std::map<const void*, std::uint64_t> positions_;
  std::multimap<std::uint64_t, std::optional<Instant>>
      expected_;  // by position; the time is set on the main loop
  std::atomic<bool> is_stopping_ = false;
};

}  // namespace p2p
