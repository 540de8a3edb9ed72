// ScheduleSpec: when a runbook runs. Its JSON form is {"cron", "zone", "late_ms"}. Threads: any.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/time/clock.hpp"
#include "model/documents/document.hpp"

namespace p2p {

struct ScheduleSpec {
  static constexpr std::chrono::seconds min_late{10}, max_late = std::chrono::hours(24);

  std::string cron{}, zone = "UTC";
  std::chrono::milliseconds late = std::chrono::minutes(5);  ///< a run that cannot start by then is missed
  UnknownMembers unknown{};

  /// Does not load the zone, so that a coordinator that lacks it can still read its tables.
  [[nodiscard]] Result<void> validate() const;
  /// The next three due times in RFC 3339, with the zone's offset. invalid_params if this machine lacks the zone.
  [[nodiscard]] Result<std::vector<std::string>> next_times(WallTime now) const;
  /// "at 02:30 every day (Europe/Berlin)". Empty if this release cannot read the expression.
  [[nodiscard]] std::string in_words() const;
  /// See `cron_doubts`.
  [[nodiscard]] std::vector<std::string> doubts() const;

  bool operator==(const ScheduleSpec&) const = default;
  static const DocumentType document;
};

}  // namespace p2p
