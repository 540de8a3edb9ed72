#include "base/calendar_time.hpp"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <string>

#include "base/lower_case.hpp"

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

}  // namespace p2p
