// Cron: a cron expression in a time zone (docs/reference/schedules.md). Times are seconds since 1970.
//
//   Cron::parse("30 2 * * mon-fri", "Europe/Berlin")->next(now)
//
// Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <absl/time/time.h>

#include "jobs/schedules/cron_fields.hpp"

namespace p2p {

class Cron {
 public:
  static constexpr std::size_t max_zone = 64;  ///< bytes

  /// invalid_params, also for an expression that is never due, and for a zone that this machine lacks.
  [[nodiscard]] static Result<Cron> parse(std::string_view text, const std::string& zone = "UTC");
  /// Whether it can be a name of the tz database, and means the same on every machine.
  [[nodiscard]] static bool is_zone_name(std::string_view name);
  /// The name as this machine's tz database spells it: "Europe/Berlin" for "europe/berlin". Unchanged if there is none.
  [[nodiscard]] static std::string zone_spelling(const std::string& name);

  /// The first due time after `time`.
  [[nodiscard]] std::int64_t next(std::int64_t time) const;
  /// RFC 3339 with the zone's offset.
  [[nodiscard]] std::string time_text(std::int64_t time) const;

 private:
  [[nodiscard]] std::optional<absl::CivilMinute> first_from(absl::CivilMinute from) const;

  CronFields fields_;
  absl::TimeZone zone_;
};

}  // namespace p2p
