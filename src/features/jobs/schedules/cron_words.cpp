#include "jobs/schedules/cron_words.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

using CronPhrases = std::vector<std::string>;

constexpr std::array<std::string_view, 7> cron_weekday_names{"Sunday",   "Monday", "Tuesday", "Wednesday",
                                                             "Thursday", "Friday", "Saturday"};
constexpr std::array<std::string_view, 12> cron_month_names{"January",   "February", "March",    "April",
                                                            "May",       "June",     "July",     "August",
                                                            "September", "October",  "November", "December"};
constexpr std::array<std::string_view, CronFields::last_week + 1> cron_week_names{"first",  "second", "third",
                                                                                  "fourth", "fifth",  "last"};

/// Consecutive values.
struct CronSpan {
  std::size_t first, last;
};

std::vector<std::size_t> cron_values(const CronFields::Values& values) {
  std::vector<std::size_t> all;
  for (std::size_t value = 0; value < values.size(); ++value)
    if (values[value]) all.push_back(value);
  return all;
}

std::vector<CronSpan> cron_spans(const CronFields::Values& values) {
  std::vector<CronSpan> spans;
  for (const std::size_t value : cron_values(values))
    if (!spans.empty() && spans.back().last + 1 == value)
      spans.back().last = value;
    else
      spans.push_back({value, value});
  return spans;
}

/// Joins a span that ends with `highest` to one that begins with 0, so that it ends above `highest`.
std::vector<CronSpan> cron_spans_around(const CronFields::Values& values, std::size_t highest) {
  std::vector<CronSpan> spans = cron_spans(values);
  if (spans.size() < 2 || !values[0] || !values[highest]) return spans;
  spans.back().last += spans.front().last + 1;
  spans.erase(spans.begin());
  return spans;
}

/// "a, b and c"
std::string cron_list(CronPhrases phrases, std::string_view conjunction = "and") {
  if (phrases.size() < 2) return phrases.empty() ? "" : phrases.front();
  const std::string last = std::move(phrases.back());
  phrases.pop_back();
  return fmt::format("{} {} {}", fmt::join(phrases, ", "), conjunction, last);
}

/// "a", "b", "d to f"
CronPhrases cron_names(const std::vector<CronSpan>& spans, const auto& name_of) {
  CronPhrases names;
  for (const auto& [first, last] : spans)
    if (last - first > 1)
      names.push_back(fmt::format("{} to {}", name_of(first), name_of(last)));
    else
      for (std::size_t value = first; value <= last; ++value) names.emplace_back(name_of(value));
  return names;
}

std::string cron_clock_time(std::size_t hour, std::size_t minute) {
  return fmt::format("{:02}:{:02}", hour % 24, minute);
}

/// The distance between the minutes, if it is also that to the first one of the next hour. Otherwise 0.
std::size_t cron_even_step(const std::vector<std::size_t>& minutes) {
  const std::size_t step = 60 / minutes.size();
  for (std::size_t i = 0; i < minutes.size(); ++i)
    if (minutes[i] != minutes.front() + i * step) return 0;
  return step * minutes.size() == 60 ? step : 0;
}

/// How often it is due within an hour.
std::string cron_rhythm(const CronFields& fields) {
  const std::vector<std::size_t> minutes = cron_values(fields.minutes);
  const std::size_t step = cron_even_step(minutes);
  if (step == 1) return "every minute";
  if (step != 0 && (minutes.front() == 0 || fields.hours.count() < 24))
    return step == 60 ? "every hour" : fmt::format("every {} minutes", step);
  const auto number = [](std::size_t minute) { return std::to_string(minute); };
  return fmt::format("at minute{} {} of every hour", minutes.size() == 1 ? "" : "s",
                     cron_list(cron_names(cron_spans(fields.minutes), number)));
}

/// With `is_daily`, a period may continue past midnight.
std::string cron_times(const CronFields& fields, bool is_daily) {
  constexpr std::size_t max_listed = 6;
  if (fields.hours.count() == 24) return cron_rhythm(fields);
  const std::vector<std::size_t> minutes = cron_values(fields.minutes);
  const auto spans = is_daily ? cron_spans_around(fields.hours, 23) : cron_spans(fields.hours);
  const bool has_no_periods = minutes.size() == 1 && spans.size() == fields.hours.count();
  CronPhrases times;
  if (has_no_periods || minutes.size() * fields.hours.count() <= max_listed) {
    for (const std::size_t hour : cron_values(fields.hours))
      for (const std::size_t minute : minutes) times.push_back(cron_clock_time(hour, minute));
    return "at " + cron_list(times);
  }
  for (const auto& [first, last] : spans) {
    const std::string from = cron_clock_time(first, minutes.front()),
                      to = cron_clock_time(last, minutes.back());
    times.push_back(from == to ? "at " + from : fmt::format("from {} to {}", from, to));
  }
  return cron_rhythm(fields) + ' ' + cron_list(times);
}

std::string cron_months(const CronFields& fields) {
  if (fields.months.count() == 12) return "every month";
  return cron_list(cron_names(cron_spans_around(fields.months >> 1, 11),
                              [](std::size_t month) { return cron_month_names.at(month % 12); }));
}

/// " in May", or nothing.
std::string cron_in_months(const CronFields& fields) {
  return fields.months.count() == 12 ? "" : " in " + cron_months(fields);
}

std::string cron_ordinal(std::size_t date) {
  constexpr std::array<std::string_view, 4> endings{"th", "st", "nd", "rd"};
  return fmt::format("{}{}", date, endings.at(date / 10 == 1 || date % 10 > 3 ? 0 : date % 10));
}

/// "the 1st, 8th to 14th and last day"
std::string cron_dates(const CronFields& fields, std::string_view conjunction) {
  CronPhrases dates = cron_names(cron_spans(fields.days), &cron_ordinal);
  if (fields.has_last_day) dates.emplace_back("last day");
  return "the " + cron_list(dates, conjunction);
}

std::string cron_days_by_date(const CronFields& fields) {
  const bool skips_months =
      fields.months.count() == 12 && !fields.has_last_day && cron_values(fields.days).front() > 28;
  return cron_dates(fields, "and") + " of " + cron_months(fields) +
         (skips_months ? " that has such a day" : "");
}

std::string cron_days_by_week(const CronFields& fields) {
  const auto name_of = [](std::size_t weekday) { return cron_weekday_names.at(weekday % 7); };
  CronPhrases parts, counted;
  if (fields.weekdays.any())
    parts.push_back("every " + cron_list(cron_names(cron_spans_around(fields.weekdays, 6), name_of)) +
                    cron_in_months(fields));
  for (std::size_t week = 0; week <= CronFields::last_week; ++week)
    for (const std::size_t weekday : cron_values(fields.weekdays_by_week.at(week)))
      counted.push_back(fmt::format("the {} {}", cron_week_names.at(week), name_of(weekday)));
  const bool has_fifth = fields.weekdays_by_week[CronFields::last_week - 1].any();
  if (!counted.empty())
    parts.push_back(cron_list(counted) + " of " + cron_months(fields) +
                    (has_fifth ? " that has such a day" : ""));
  return cron_list(parts);
}

bool cron_has_all_days(const CronFields& fields) {
  return fields.needs_both_days ? fields.has_all_dates() && fields.has_all_weekdays()
                                : fields.has_all_dates() || fields.has_all_weekdays();
}

std::string cron_days(const CronFields& fields) {
  if (cron_has_all_days(fields)) return "every day" + cron_in_months(fields);
  if (fields.has_all_weekdays()) return "on " + cron_days_by_date(fields);
  if (fields.has_all_dates()) return "on " + cron_days_by_week(fields);
  if (fields.needs_both_days)
    return fmt::format("on {}, but only if that is {} of the month", cron_days_by_week(fields),
                       cron_dates(fields, "or"));
  return fmt::format("on {}, and also on {}", cron_days_by_date(fields), cron_days_by_week(fields));
}

/// The endings, such as "#2" for 8-14, that give a weekday the same dates. None if the dates are not whole weeks.
CronPhrases cron_week_endings(const CronFields& fields) {
  const auto dates = [](std::size_t first, std::size_t last) {
    return CronFields::Values((std::uint64_t{2} << last) - (std::uint64_t{1} << first));
  };
  if (fields.days == dates(25, 31) || fields.days == dates(24, 31) ||
      (fields.days.none() && fields.has_last_day))
    return {"L"};
  CronPhrases endings;
  CronFields::Values left = fields.days;
  for (std::size_t week = 0; week < CronFields::last_week; ++week)
    if (const auto whole = dates(7 * week + 1, std::min<std::size_t>(7 * week + 7, 31));
        (left & whole) == whole) {
      left &= ~whole;
      endings.push_back(fmt::format("#{}", week + 1));
    }
  return left.none() && !fields.has_last_day ? endings : CronPhrases();
}

std::string cron_days_advice(const CronFields& fields) {
  if (fields.has_all_dates() || fields.has_all_weekdays())
    return "to use only one day field, write * in the other";
  CronPhrases items;
  for (const std::string& ending : cron_week_endings(fields))
    for (const std::size_t weekday : cron_values(fields.weekdays))
      items.push_back(lower_case(cron_weekday_names.at(weekday).substr(0, 3)) + ending);
  const std::string meant = fmt::to_string(fmt::join(items, ","));
  const Result<CronFields> other = CronFields::parse("0 0 * * " + meant);
  if (!other)
    return "to use only one day field, write * in the other; a weekday such as tue#2 means the second "
           "Tuesday of the month";
  CronFields in_same_months = *other;
  in_same_months.months = fields.months;
  return fmt::format("for {}, write * as the day and {} as the weekday", cron_days_by_week(in_same_months),
                     meant);
}

}  // namespace

std::string cron_in_words(const CronFields& fields) {
  const bool is_daily = cron_has_all_days(fields) && fields.months.count() == 12;
  const std::string times = cron_times(fields, is_daily);
  return is_daily && fields.hours.count() == 24 ? times : times + ' ' + cron_days(fields);
}

std::vector<std::string> cron_doubts(const CronFields& fields) {
  std::vector<std::string> doubts;
  const bool restricts_both = !fields.has_all_dates() && !fields.has_all_weekdays();
  const bool restricts_either = !fields.has_all_dates() || !fields.has_all_weekdays();
  if (fields.needs_both_days && restricts_both)
    doubts.push_back(
        fmt::format("cron: both day fields must match, because one begins with *, so it runs {}; {}",
                    cron_days(fields), cron_days_advice(fields)));
  if (!fields.needs_both_days && restricts_either)
    doubts.push_back(fmt::format("cron: either day field is enough, so it runs {}; {}", cron_days(fields),
                                 cron_days_advice(fields)));
  if (fields.wraps_midnight && !cron_has_all_days(fields))
    doubts.emplace_back(
        "cron: the hours after midnight are those of the named days, not of the following mornings; if you "
        "mean that, write two ranges such as 0-6,22-23, and otherwise use a second runbook for the mornings");
  return doubts;
}

}  // namespace p2p
