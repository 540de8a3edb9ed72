// LogPage: the last lines of the node's log that match a filter, by their times: what `system.read_log` returns without
// `follow`. Threads write a line a little earlier or later than its time says, and clocks are set back; sorted by time,
// pages of many nodes have each line once.
//
// Threads: the main loop.
#pragma once

#include <string>
#include <vector>

#include <system/node_records.hpp>

#include "base/log/log_ring.hpp"
#include "records/logs/log_query.hpp"

namespace p2p {

/// Of which start of which node lines are: numbers of lines start again with the node, and `run` differs.
struct LogOrigin {
  std::string node, run;

  /// "RUN.NUMBER"
  [[nodiscard]] std::string position(std::uint64_t number) const {
    return run + '.' + std::to_string(number);
  }
  /// The number in a position; 0: it is of another run, or no position.
  [[nodiscard]] std::uint64_t number_in(std::string_view position) const;
  /// The row of GET /logs, and its position.
  [[nodiscard]] Value row(const LogLine& line) const;
};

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
