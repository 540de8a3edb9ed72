#include "history/steps.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>

#include "base/time/calendar_time.hpp"
#include "base/time/units.hpp"

namespace p2p::history {
namespace {

using std::chrono::minutes;

constexpr int max_default_steps = 360;

Result<Minute> read_minute(const std::string& name, std::string_view text, WallTime now) {
  const Result<WallTime> time = read_since(text, now);
  if (time) return std::chrono::floor<minutes>(*time);
  return fail(Errc::invalid_request, name +
                                         ": expected a duration such as 90m or 7d, today, yesterday, a date "
                                         "such as 2026-11-22, or a time such as 2026-11-22T05:52:00Z");
}

Result<minutes> read_step(std::string_view text, minutes span) {
  if (text.empty()) {
    for (const int step : {1, 2, 5, 10, 15})
      if (span.count() <= std::int64_t{step} * max_default_steps) return minutes(step);
    return minutes(30);
  }
  const auto step = parse_duration(text);
  if (!step || *step < minutes(1) || *step > retention || (*step % minutes(1)).count() != 0)
    return fail(Errc::invalid_request, "step: expected whole minutes from 1m to 7d, such as 5m or 1h");
  return std::chrono::floor<minutes>(*step);
}

/// Tenths of a percent, and whole bytes.
Value rounded_value(std::string_view series, double value) {
  if (series.ends_with("_percent")) return std::round(value * 10) / 10;
  return static_cast<std::int64_t>(std::llround(value));
}

}  // namespace

Result<Range> Range::read(const RangeText& text, WallTime now) {
  const Result<Minute> until = read_minute("until", text.until.empty() ? "0s" : text.until, now);
  if (!until) return fail(until.error());
  const Minute newest = std::chrono::floor<minutes>(now), last = std::min(*until, newest);
  const Result<Minute> since =
      text.since.empty() ? last - std::chrono::hours(1) : read_minute("since", text.since, now);
  if (!since) return fail(since.error());
  const Minute oldest = std::max(newest - retention + minutes(1), Minute());
  if (*since > last)
    return fail(Errc::invalid_request, "since: is in the future or after `until`; choose an earlier time");
  if (last < oldest)
    return fail(Errc::invalid_request, "until: nodes keep their history for 7 days; choose a later time");
  const Minute first = std::max(*since, oldest);
  const Result<minutes> step = read_step(text.step, last - first);
  if (!step) return fail(step.error());
  return Range{first, last, *step, *since < newest - retention};
}

Steps::Steps(const Range& range)
    : range_(range),
      start_(range.first - range.first.time_since_epoch() % range.step),
      steps_(static_cast<std::size_t>((range.last - start_) / range.step) + 1) {}

void Steps::add(const MinuteRecord& record) {
  if (record.minute < range_.first || record.minute > range_.last) return;
  add_summaries(steps_[static_cast<std::size_t>((record.minute - start_) / range_.step)], record.series);
}

Value Steps::document() const {
  Value series = Value::object();
  for (std::size_t i = 0; i < series_names.size(); ++i) {
    Value averages = Value::array(), peaks = Value::array();
    for (const Summaries& step : steps_) {
      averages.push_back(step[i].is_gap() ? Value() : rounded_value(series_names[i], step[i].average));
      peaks.push_back(step[i].is_gap() ? Value() : rounded_value(series_names[i], step[i].peak));
    }
    series.set(series_names[i], Value{{"avg", std::move(averages)}, {"max", std::move(peaks)}});
  }
  return {{"start", rfc3339(start_)},     {"step_seconds", std::chrono::seconds(range_.step).count()},
          {"steps", steps_.size()},       {"series", std::move(series)},
          {"clamped", range_.is_clamped}, {"damaged_records", damaged_records_}};
}

}  // namespace p2p::history
