// CronFields: the values that a cron expression allows (docs/reference/schedules.md). No I/O. Threads: any.
#pragma once

#include <array>
#include <bitset>
#include <string_view>

#include <absl/time/civil_time.h>

#include "base/result.hpp"

namespace p2p {

struct CronFields {
  static constexpr std::size_t max_text = 400;  ///< bytes; enough to list every value
  static constexpr std::size_t last_week = 5;   ///< the index in `weekdays_by_week` of `friL`
  using Values = std::bitset<60>;

  Values minutes{}, hours{}, days{}, months{}, weekdays{};  ///< Sunday is 0
  std::array<Values, last_week + 1> weekdays_by_week{};     ///< `tue#2` is at index 1
  bool has_last_day = false;
  bool needs_both_days = false;  ///< otherwise either day field is enough
  bool wraps_midnight = false;   ///< as the hours `22-6` do

  /// invalid_params. The expression may never be due.
  [[nodiscard]] static Result<CronFields> parse(std::string_view text);

  [[nodiscard]] bool has_day(absl::CivilDay day) const;
  [[nodiscard]] bool has_all_dates() const { return days.count() == 31; }
  [[nodiscard]] bool has_all_weekdays() const { return weekdays.count() == 7; }
};

}  // namespace p2p
