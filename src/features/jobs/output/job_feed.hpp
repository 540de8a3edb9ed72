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
#include <string>
#include <vector>

#include "base/time/clock.hpp"
#include "jobs/output/job_log.hpp"
#include "jobs/running/job_watcher.hpp"

namespace p2p {

class JobFeed {
 public:
  /// How long a follower with a name still counts after its connection has ended: it may have broken, or was closed because
  /// a pager did not read. The command line tries to connect again for as long.
  static constexpr std::chrono::minutes time_to_return{5};

  explicit JobFeed(std::shared_ptr<const JobLog> rows) : log(std::move(rows)) {}

  /// The job has ended, and its log is complete. Called again when a lost node reports its outcome.
  void end(const Value& document);
  /// The node stops: readers get the error `draining`.
  void stop();
  void wake();

  /// The document of a job that has ended, as JSON, which takes far less memory; else null. Any thread.
  [[nodiscard]] std::shared_ptr<const std::string> end_document() const;
  [[nodiscard]] bool is_stopping() const noexcept { return is_stopping_; }

  /// Keeps the log from its present beginning until the next follower comes, or until `until`.
  void expect_follower(Instant until);
  /// It takes the place of an earlier follower with the same `name`, which may be empty.
  void add_follower(const void* follower, const std::string& name, std::uint64_t position);
  /// These two: any thread.
  void set_position(const void* follower, std::uint64_t position);
  void remove_follower(const void* follower, bool has_read_all);
  /// The follower with this name will not return.
  void forget_follower(const std::string& name);
  /// Whether a follower is connected at the moment.
  [[nodiscard]] bool is_followed() const;
  /// The position of the follower that is furthest behind; none without followers.
  [[nodiscard]] std::optional<std::uint64_t> slowest_position(Instant now);

  const std::shared_ptr<const JobLog> log;
  std::map<const void*, std::function<void()>> callbacks;  ///< of readers
  JobWatcher watcher;

 private:
  struct Follower {
    const void* connected = nullptr;  // null: it is expected
    std::string name;
    std::uint64_t position = 0;
    std::optional<Instant> expected_until{};  // set on the main loop
  };

  mutable std::mutex mutex_;  // protects the next two
  std::shared_ptr<const std::string> end_;
  std::vector<Follower> followers_;
  std::atomic<bool> is_stopping_ = false;
};

}  // namespace p2p
