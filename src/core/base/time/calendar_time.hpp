// Times as people write them: "today", "yesterday", "2026-12-26", "2026-12-26 14:30", "yesterday 14:30:15", "14:30".
//
// A day without a time means its start, and a time without a day means today. `T` may stand between a date and a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

/// `local` is the zone of this process: TZ, or /etc/localtime.
enum class TimeZone : std::uint8_t { utc, local };

/// Nothing for other text, a date that does not exist, and years outside 1970 to 2200.
[[nodiscard]] std::optional<WallTime> parse_calendar_time(std::string_view text, WallTime now, TimeZone zone);

/// Parses a time such as "2026-11-22T05:52:35Z", with up to 9 decimals of a second, or with an offset in
/// place of Z.
[[nodiscard]] std::optional<WallTime> read_rfc3339(std::string_view text);
/// Parses since=: such a time, or a duration before `now` ("5m"); invalid_request for anything else.
[[nodiscard]] Result<WallTime> read_since(std::string_view text, WallTime now);

}  // namespace p2p
