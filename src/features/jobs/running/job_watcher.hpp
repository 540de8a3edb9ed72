// JobWatcher: whether a person has seen a job end. A connection does not prove that: it may be a script's, or a sleeping laptop's.
// So a client that shows the job to a person marks that in the name of its reader. After it has shown the job's end, it sends one
// more request to close that reader.
//
// Threads: any.
#pragma once

#include <mutex>
#include <optional>
#include <string>

#include "base/time/clock.hpp"

namespace p2p {

class JobWatcher {
 public:
  static constexpr std::string_view reader_prefix = "watcher-";
  /// The report of a failure waits this long for a watcher that has vanished.
  static constexpr std::chrono::seconds time_to_confirm{5};

  /// Only the first watcher counts.
  void follows(const std::string& reader);
  void gets_end(const std::string& reader);
  void leaves(const std::string& reader);

  /// For a job that has ended. The first call starts the wait.
  [[nodiscard]] bool is_awaited(Instant now);
  [[nodiscard]] bool has_seen_end() const;

 private:
  enum class State { absent, following, sent_end, confirmed, gone };

  mutable std::mutex mutex_;
  State state_ = State::absent;
  std::string reader_;
  std::optional<Instant> awaited_until_;
};

}  // namespace p2p
