#include "base/time/calendar_time.hpp"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <string>

#include "base/text/lower_case.hpp"
#include "base/time/units.hpp"

namespace p2p {
namespace {

/// Whether `text` has digits where `shape` has 0, and otherwise the same characters.
bool has_shape(std::string_view text, std::string_view shape) {
  return std::ranges::equal(
      text, shape, [](char c, char wanted) { return wanted == '0' ? c >= '0' && c <= '9' : c == wanted; });
}

int field_at(std::string_view text, std::size_t at) {
  int number = 0;
  if (at < text.size()) std::from_chars(text.data() + at, text.data() + text.size(), number);
  return number;
}

/// `fields` has today's date before.
bool read_day(std::string_view text, std::tm& fields) {
  if (text == "yesterday") --fields.tm_mday;  // mktime accepts day 0
  if (text == "today" || text == "yesterday") return true;
  if (!has_shape(text, "0000-00-00")) return false;
  const int year = field_at(text, 0), month = field_at(text, 5), day = field_at(text, 8);
  fields.tm_year = year - 1900;
  fields.tm_mon = month - 1;
  fields.tm_mday = day;
  return year >= 1970 && year <= 2200 && (std::chrono::year(year) / month / day).ok();
}

bool read_time_of_day(std::string_view text, std::tm& fields) {
  const std::string padded = (text.find(':') == 1 ? "0" : "") + std::string(text);
  if (!has_shape(padded, "00:00") && !has_shape(padded, "00:00:00")) return false;
  fields.tm_hour = field_at(padded, 0);
  fields.tm_min = field_at(padded, 3);
  fields.tm_sec = field_at(padded, 6);
  return fields.tm_hour < 24 && fields.tm_min < 60 && fields.tm_sec < 60;
}

/// Parses exactly `digits` digits and removes them from the text.
bool parse_digits(std::string_view& text, std::size_t digits, int& number) {
  if (text.size() < digits) return false;
  const auto [end, error] = std::from_chars(text.data(), text.data() + digits, number);
  if (error != std::errc() || end != text.data() + digits || text.front() == '-') return false;
  text.remove_prefix(digits);
  return true;
}
bool skip_char(std::string_view& text, char wanted) {
  if (!text.starts_with(wanted)) return false;
  text.remove_prefix(1);
  return true;
}

/// Parses an optional fraction such as ".637".
bool parse_fraction(std::string_view& text, std::chrono::nanoseconds& fraction) {
  if (!skip_char(text, '.')) return true;
  std::int64_t value = 0, unit = 1'000'000'000;
  std::size_t digits = 0;
  for (; digits < text.size() && text[digits] >= '0' && text[digits] <= '9'; ++digits) {
    if (digits == 9) return false;
    value += (text[digits] - '0') * (unit /= 10);
  }
  text.remove_prefix(digits);
  fraction = std::chrono::nanoseconds(value);
  return digits > 0;
}

bool parse_utc_offset(std::string_view& text, std::chrono::minutes& offset) {
  if (skip_char(text, 'Z')) return true;
  const bool west = text.starts_with('-');
  if (!west && !text.starts_with('+')) return false;
  text.remove_prefix(1);
  int hours = 0, minutes = 0;
  if (!parse_digits(text, 2, hours) || !skip_char(text, ':') || !parse_digits(text, 2, minutes)) return false;
  offset = std::chrono::minutes((hours * 60 + minutes) * (west ? -1 : 1));
  return hours < 24 && minutes < 60;
}

}  // namespace

std::optional<WallTime> parse_calendar_time(std::string_view text, WallTime now, TimeZone zone) {
  std::string day = lower_case(text), time = "00:00";
  if (day == "now") return now;
  if (const std::size_t gap = has_shape(day.substr(0, 11), "0000-00-00t") ? 10 : day.find(' ');
      gap != day.npos) {
    time = day.substr(gap + 1);
    day.resize(gap);
  } else if (day.contains(':')) {
    time = day;
    day = "today";
  }
  const std::time_t seconds = std::chrono::floor<std::chrono::seconds>(now).time_since_epoch().count();
  std::tm fields{};
  if ((zone == TimeZone::utc ? ::gmtime_r : ::localtime_r)(&seconds, &fields) == nullptr) return std::nullopt;
  if (!read_day(day, fields) || !read_time_of_day(time, fields)) return std::nullopt;
  fields.tm_isdst = -1;  // that of the day, not of today
  const std::time_t at = zone == TimeZone::utc ? ::timegm(&fields) : std::mktime(&fields);
  return WallTime(std::chrono::seconds(std::max<std::time_t>(at, 0)));
}

std::optional<WallTime> read_rfc3339(std::string_view text) {
  int year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0;
  std::chrono::nanoseconds fraction{0};
  std::chrono::minutes offset{0};
  const bool is_valid = parse_digits(text, 4, year) && skip_char(text, '-') && parse_digits(text, 2, month) &&
                        skip_char(text, '-') && parse_digits(text, 2, day) && skip_char(text, 'T') &&
                        parse_digits(text, 2, hour) && skip_char(text, ':') &&
                        parse_digits(text, 2, minute) && skip_char(text, ':') &&
                        parse_digits(text, 2, second) && parse_fraction(text, fraction) &&
                        parse_utc_offset(text, offset) && text.empty();
  if (!is_valid || year < 1970 || year > 2200 || hour > 23 || minute > 59 || second > 60) return std::nullopt;
  const std::chrono::year_month_day date{std::chrono::year(year),
                                         std::chrono::month(static_cast<unsigned>(month)),
                                         std::chrono::day(static_cast<unsigned>(day))};
  if (!date.ok()) return std::nullopt;
  return WallTime(std::chrono::sys_days(date)) + std::chrono::hours(hour) + std::chrono::minutes(minute) +
         std::chrono::seconds(second) + std::chrono::duration_cast<WallTime::duration>(fraction) - offset;
}

Result<WallTime> read_since(std::string_view text, WallTime now) {
  if (const auto ago = parse_duration(text)) return now - *ago;
  if (const auto at = read_rfc3339(text)) return *at;
  if (const auto at = parse_calendar_time(text, now, TimeZone::utc)) return *at;
  return fail(Errc::invalid_request,
              "since: expected a duration such as 5m or 1h30m, today, yesterday, a date such as 2026-11-22, "
              "or a time such as 2026-11-22T05:52:35Z");
}

}  // namespace p2p
