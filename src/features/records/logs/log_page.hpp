// LogPage: the last lines of the node's log that match a filter, by their times: what `system.read_log` returns without
// `follow`. Threads write a line a little earlier or later than its time says, and clocks are set back; sorted by time,
// pages of many nodes have each line once.
//
// Threads: the main loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <system/node_records.hpp>

#include "base/log/log_ring.hpp"
#include "records/logs/log_query.hpp"

namespace p2p {

/// Where a line is in a node's log. Numbers of lines start again with the node.
struct LogPosition {
  std::uint64_t run = 0;  ///< the node's start, in milliseconds since 1970
  std::uint64_t sequence = 0;
  auto operator<=>(const LogPosition&) const = default;

  /// "RUN.NUMBER"
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<LogPosition> read(std::string_view text);
};

/// Of which start of which node lines are.
struct LogOrigin {
  std::string node;
  std::uint64_t run = 0;

  [[nodiscard]] std::string position(std::uint64_t number) const { return LogPosition{run, number}.text(); }
  /// The number in a position; 0: it is of another run, or no position.
  [[nodiscard]] std::uint64_t number_in(std::string_view position) const;
  /// The row of GET /logs, and its position.
  [[nodiscard]] Value row(const LogLine& line) const;
};

/// As a row shows it: two lines of one millisecond have the same time.
[[nodiscard]] inline WallTime shown_time(WallTime time) {
  return std::chrono::floor<std::chrono::milliseconds>(time);
}

/// Where the previous page ended, for one node.
class LogPageEnd {
 public:
  /// `before` is empty for the first page. Throws Error invalid_params.
  LogPageEnd(const std::string& before, const std::string& node);

  /// Whether this line belongs on a later page.
  [[nodiscard]] bool precedes(const LogLine& line, std::uint64_t run) const;
  [[nodiscard]] std::optional<WallTime> time() const { return time_; }

 private:
  std::optional<WallTime> time_;
  LogPosition position_;  // lines of the same time belong on a later page if they are before it
};

/// Stands in for the lines that were asked for by their time but are no longer kept; null when there are none.
[[nodiscard]] LogRing::Line lost_lines_notice(const LogRing& ring, WallTime since);
[[nodiscard]] bool is_lost_lines_notice(const Value& row);

/// Throws Error invalid_params. `now`: for `since`.
[[nodiscard]] LogQuery log_query_of(const system_service::LogFilter& filter, WallTime now);

class LogPage final : public system_service::LogLines {
 public:
  /// Throws Error invalid_params.
  LogPage(const LogRing& ring, LogOrigin origin, const system_service::LogFilter& filter, WallTime now);

  [[nodiscard]] std::vector<Value> next() override;
  /// New lines are of no interest.
  void notify(std::function<void()>) override {}

 private:
  const LogOrigin origin_;
  std::vector<LogRing::Line> lines_;  // newest first; those that were read are removed
};

}  // namespace p2p
