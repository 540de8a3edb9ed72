// NodeRecords: what a node has recorded about itself: its log, its audit log, its last calls and the counters
// of its calls. The node implements it (src/features/records/own_records.hpp); the service `system` reads it for the
// methods with which other nodes get at these records.
//
// Each row has a `position`, a text that only its node understands. `before` reads on behind a page that may have rows
// of other nodes too: it is the text of PageEnd (src/features/records/paging/cluster_cursor.hpp), empty for the first page.
//
// Threads: the main loop, unless a function says otherwise.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <p2p/service.hpp>

namespace system_service {

/// Which lines of the log to read. What is empty filters nothing.
struct LogFilter {
  std::string level{};                             ///< the lowest one: "warn"
  std::vector<std::string> loggers{}, services{};  ///< globs
  std::string text{};                              ///< in message, logger or fields, ignoring case
  std::string grep{};                              ///< in the message, with case
  std::string since{};                             ///< "5m", by this node's clock, or RFC 3339
  std::int64_t tail = 100;                         ///< past lines: the last ones that match
  std::string before{};                            ///< only without `follow`
  bool follow = false;                             ///< go on with new lines
  /// The position of the last line that the reader has: go on there, without `tail`. Only with `follow`.
  std::string after{};
  std::chrono::milliseconds search_time{6000};  ///< for older lines of `services` in the journal
};

/// The lines of one reader, from the oldest to the newest; without `follow` by their times.
class LogLines {
 public:
  virtual ~LogLines() = default;
  /// The next rows, some hundred at most; empty when there are none at the moment. They are rows of GET /logs
  /// and, with `follow`:
  ///   {"position", "dropped": N}    N lines that the node no longer has would have been here
  ///   {"position", "live": true}    all past lines have been read; new ones follow
  ///   {"position"}                  many lines were passed over, which the filter does not match
  [[nodiscard]] virtual std::vector<p2p::Value> next() = 0;
  /// Calls `callback` once when there are new lines, at once if there are any. It is called by any thread and
  /// must only post. An empty one ends the wait: afterwards the former one is not called.
  virtual void notify(std::function<void()> callback) = 0;
  /// Whether past lines are still being looked for, so that `next` has more after `notify`, even without `follow`.
  [[nodiscard]] virtual bool is_searching() const { return false; }
};

/// Which entries of the machine's systemd journal to read. What is empty filters nothing.
struct JournalFilter {
  std::vector<std::string> units{};  ///< names or globs
  std::string priority{};            ///< the least severe one: "warning" or "4"
  std::string grep{};                ///< in the message, with case
  std::string since{}, until{};      ///< "5m", by this node's clock, or RFC 3339
  std::int64_t tail = 100;           ///< this and the rest as in LogFilter
  std::string before{};
  bool follow = false;
  std::string after{};
};

/// Its rows are those of GET /cluster/journal: the oldest first with `follow`, otherwise the newest first. Besides the
/// positions of LogLines there are:
///   {"notice", "reason"}    entries are missing: "partial", "cut" or "gap"
///   {"more": true}          the page is full before `tail` rows, because they are large
/// `next` throws Error when the journal cannot be read.
class JournalLines : public LogLines {
 public:
  /// Whether `next` has returned all rows; never with `follow`.
  [[nodiscard]] virtual bool is_finished() const = 0;
};

struct AuditFilter {
  std::string text{};    ///< in the record, ignoring case
  std::string user{};    ///< glob of who did it
  std::string action{};  ///< glob of the action, or of the method that was called
  std::string since{};   ///< "5m", by this node's clock, or RFC 3339
  std::int64_t limit = 100;
  std::string before{};
  std::string until{};  ///< like `since`
  std::string about{};  ///< glob of the user or group that was changed
  /// Replaces `action`. Releases that do not know the names of commands refuse it, instead of finding nothing.
  std::string command{};
};

/// Which of the last calls to read.
struct CallFilter {
  std::string method{};  ///< "service.method"; empty: all
  bool errors = false;   ///< only those that failed
  std::string slow{};    ///< "100ms": only those that took as long
  std::string text{};    ///< in method, caller or trace id, ignoring case
  std::string sort{};    ///< as in GET /traces; empty: those that started last come first
  std::int64_t limit = 100;
  std::string before{};
};

class NodeRecords {
 public:
  /// Throws Error invalid_params. The result must not outlive this object.
  [[nodiscard]] virtual std::unique_ptr<LogLines> read_log(const LogFilter& filter) = 0;
  /// Throws Error. The result must not outlive this object.
  [[nodiscard]] virtual std::unique_ptr<JournalLines> read_journal(const JournalFilter& filter) = 0;
  /// Rows of GET /audit, the latest time first. Throws Error. Any thread; it reads files.
  [[nodiscard]] virtual std::vector<p2p::Value> read_audit(const AuditFilter& filter) const = 0;
  /// {"success", "records", "reason"}: whether no record of the audit log was changed or removed. `removed`: which ones
  /// went by audit.max_age or audit.max_size. Any thread; it reads the whole log.
  [[nodiscard]] virtual p2p::Value verify_audit() const = 0;
  /// Rows of GET /traces. Throws Error invalid_params.
  [[nodiscard]] virtual std::vector<p2p::Value> read_calls(const CallFilter& filter) const = 0;
  /// How busy the node is: its figures in the event `samples` of GET /events.
  [[nodiscard]] virtual p2p::Value load() const = 0;
  /// What the node knows to be wrong with itself, and the versions of its services (src/programs/node/own_problems.hpp).
  [[nodiscard]] virtual p2p::Value problems(p2p::Role reader) const = 0;

 protected:
  ~NodeRecords() = default;
};

/// Gives the built-in service `system` the records of its node. Call it before the service starts.
void set_node_records(p2p::BaseService& system, NodeRecords& records);

}  // namespace system_service
