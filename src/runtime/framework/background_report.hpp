// BackgroundReport: what a service says about its timers and tasks, so that the node notices work that has stopped. A
// service in a separate process sends it as its response to `ping` (docs/protocol/service-host.md).
//
// Limits: a list of names has at most `max_names` entries, and "other" for all further ones.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include <p2p/value.hpp>

namespace p2p {

struct BackgroundReport {
  static constexpr std::size_t max_names = 100;  ///< each is a line of `status`
  static constexpr std::size_t max_name = 128;   ///< bytes

  /// A run of a timer that has not ended yet.
  struct TimerRun {
    std::string name;
    std::chrono::milliseconds interval, duration;

    /// Whether it has taken more than a minute, and more than two intervals.
    [[nodiscard]] bool is_overdue() const;
  };

  std::vector<TimerRun> running_timers{};
  std::set<std::string> crashed_tasks{};

  [[nodiscard]] std::set<std::string> overdue_timers() const;

  /// Members of a wrong type count as absent, because hosts of earlier releases may respond with anything.
  [[nodiscard]] static BackgroundReport read(const Value& document);
  [[nodiscard]] Value to_value() const;
};

/// The name under which a timer or task is listed when `listed` other names already are.
[[nodiscard]] std::string background_name(const std::string& name, std::size_t listed);

}  // namespace p2p
