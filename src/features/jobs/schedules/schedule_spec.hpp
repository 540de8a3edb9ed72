// ScheduleSpec: when a runbook runs. Its JSON form is {"cron", "zone", "late_ms"}. Threads: any.
#pragma once

#include <chrono>
#include <string>

#include "base/clock.hpp"
#include "base/result.hpp"

namespace p2p {

struct ScheduleSpec {
  static constexpr std::chrono::seconds min_late{10}, max_late = std::chrono::hours(24);

  std::string cron{}, zone = "UTC";
  std::chrono::milliseconds late = std::chrono::minutes(5);  ///< a run that cannot start by then is missed

  /// Does not load the zone, so that a coordinator that lacks it can still read its tables. Errors name the member.
  [[nodiscard]] static Result<ScheduleSpec> read(const Value& object);
  [[nodiscard]] Value write() const { return {{"cron", cron}, {"zone", zone}, {"late_ms", late.count()}}; }
  /// The next three due times in RFC 3339, with the zone's offset. invalid_params if this machine lacks the zone.
  [[nodiscard]] Result<Value> next_times(WallTime now) const;

  bool operator==(const ScheduleSpec&) const = default;
};

}  // namespace p2p
