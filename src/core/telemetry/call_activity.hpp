// CallActivity: how many calls the node runs at the moment, and how long they take: rates and durations of the
// last seconds.
//
//   CallActivity activity(table, {{"system", "get_activity"}});
//   activity.tick(now);  // once a second
//   activity.read(now).per_second;
//
// Threads: the main loop.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "base/time/clock.hpp"
#include "telemetry/call_stats.hpp"

namespace p2p {

class CallActivity {
 public:
  static constexpr std::chrono::seconds window{5};
  /// Calls on one loop in one second that are all timed. More would cost a busy node time; fewer would leave a
  /// quiet one without figures, since otherwise only one call in 64 is timed.
  static constexpr std::uint32_t timed_per_second = 1000;

  struct Figures {
    double per_second = 0, errors_per_second = 0;  ///< calls that ended
    bool has_durations = false;                    ///< whether calls were timed, for the next two
    double median_ms = 0, p95_ms = 0;
    std::uint64_t running = 0;
  };

  /// `ignored`: methods, by service and name, whose calls do not count: those that watch the node.
  CallActivity(CallStatsTable& calls, const std::vector<std::pair<std::string, std::string>>& ignored);

  void tick(Instant now);
  [[nodiscard]] Figures read(Instant now) const;

 private:
  struct Counts {
    Instant at{};
    std::uint64_t started = 0, ended = 0, failed = 0;
    std::array<std::uint64_t, CallStats::bounds_ns.size() + 1> by_duration{};
  };
  [[nodiscard]] Counts count(Instant now) const;

  CallStatsTable& calls_;
  std::vector<CallStats::MethodId> ignored_;
  std::deque<Counts> past_;  // one for each second of the window
};

}  // namespace p2p
