// CallHistory: the calls, errors and latency of each service of this node during the last hour. It compares the call
// counters every ten seconds, so a call pays nothing for it. ActivitySum adds up the histories of many nodes.
//
// Threads: the main loop.
// Limits:  in memory only; about 9 KiB for each service that was called during the last hour.
#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"
#include "telemetry/call_stats.hpp"

namespace p2p {

/// The counters of each service, and under the empty name those of the whole node. The calls with which nodes watch
/// each other are left out.
[[nodiscard]] std::map<std::string, CallStats::Method> calls_by_service(const CallStatsTable& table);
[[nodiscard]] std::uint64_t failed_calls(const CallStats::Method& counters);

struct ActivityPoint {
  double calls = 0, errors = 0;  ///< per second
  double p95_ms = 0;             ///< 0: no call was timed

  /// Rates add up, and the highest latency counts.
  void add(const ActivityPoint& other);
};

class CallHistory {
 public:
  static constexpr std::chrono::seconds interval{10};
  static constexpr std::size_t max_intervals = 360;

  /// Intervals end at multiples of ten seconds of `wall`, so that those of all nodes coincide.
  CallHistory(const CallStatsTable& table, Instant now, WallTime wall);

  /// Call it once a second.
  void tick(Instant now);
  /// Up to `steps` arrays [calls per second, errors per second, p95 in ms], newest first, each for `width` intervals.
  /// The list ends where the node started. An empty name means all services.
  [[nodiscard]] Value read(const std::string& service, std::size_t steps, std::size_t width) const;

 private:
  struct Series {
    CallStats::Method counters;        // at `sampled_at_`
    std::deque<ActivityPoint> points;  // newest first; there were no calls before the last one
  };

  const CallStatsTable& table_;
  Instant sampled_at_, due_;
  std::size_t recorded_ = 0;  // intervals
  std::map<std::string, Series> series_;
};

class ActivitySum {
 public:
  explicit ActivitySum(std::size_t steps) : points_(steps) {}

  /// `history`: what CallHistory::read has returned on some node.
  void add(const Value& history);
  /// {"calls_per_second", "errors_per_second", "p95_ms"}, oldest first, with null where nothing was measured.
  [[nodiscard]] Value series() const;

 private:
  std::vector<std::optional<ActivityPoint>> points_;  // newest first
};

}  // namespace p2p
