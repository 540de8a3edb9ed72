#include "jobs/schedules/cron.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <ranges>
#include <sstream>
#include <vector>

#include <fmt/format.h>

#include "base/lower_case.hpp"

namespace p2p {
namespace {

struct CronField {
  std::string_view name;
  std::size_t first, last;
  std::string_view names{};
};
constexpr std::array<CronField, 5> cron_fields{
    {{"minute", 0, 59},
     {"hour", 0, 23},
     {"day of the month", 1, 31},
     {"month", 1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"},
     {"day of the week", 0, 7, "sun mon tue wed thu fri sat"}}};
constexpr std::array<std::pair<std::string_view, std::string_view>, 7> cron_aliases{
    {{"@hourly", "0 * * * *"},
     {"@daily", "0 0 * * *"},
     {"@midnight", "0 0 * * *"},
     {"@weekly", "0 0 * * 0"},
     {"@monthly", "0 0 1 * *"},
     {"@yearly", "0 0 1 1 *"},
     {"@annually", "0 0 1 1 *"}}};

std::optional<std::size_t> cron_value(std::string_view text, const CronField& field) {
  if (text.size() == 3 && field.names.contains(text)) return field.first + field.names.find(text) / 4;
  std::size_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  const bool is_number = error == std::errc() && end == text.data() + text.size();
  return is_number && value >= field.first && value <= field.last ? std::optional(value) : std::nullopt;
}

/// One item of a list: `*`, `5` or `1-5`, with an optional `/STEP`.
bool add_cron_item(std::string_view item, const CronField& field, std::bitset<60>& values) {
  const std::string_view range = item.substr(0, item.find('/')), from = range.substr(0, range.find('-'));
  const auto step = range == item ? 1U : cron_value(item.substr(range.size() + 1), {"", 1, field.last + 1});
  const auto first = range == "*" ? field.first : cron_value(from, field);
  auto last = range == "*" || range != item ? field.last : first;
  if (from != range) last = cron_value(range.substr(from.size() + 1), field);
  if (field.last == 7 && last == 0U && first != 0U) last = 7;  // fri-sun
  if (!step || !first || !last || *first > *last) return false;
  for (std::size_t value = *first; value <= *last; value += *step) values.set(value);
  return true;
}

/// Abseil remembers a failure for ever, so it is asked only for a file that exists.
bool load_zone(const std::string& name, absl::TimeZone& zone) {
  if (name == "UTC") return true;
  const char* const named = std::getenv("TZDIR");  // NOLINT(concurrency-mt-unsafe): nothing changes it
  const std::filesystem::path folder = named != nullptr && *named != 0 ? named : "/usr/share/zoneinfo";
  std::error_code ignored;
  return Cron::is_zone_name(name) && std::filesystem::is_regular_file(folder / name, ignored) &&
         absl::LoadTimeZone(name, &zone);
}

}  // namespace

bool Cron::is_zone_name(std::string_view name) {
  const auto is_upper = [](char c) { return c >= 'A' && c <= 'Z'; };
  return !name.empty() && name.size() <= max_zone && is_upper(name.front()) && !name.contains("//") &&
         std::ranges::all_of(name, [&](char c) {
           return is_upper(c) || (c >= 'a' && c <= 'z') || std::string_view("0123456789/_+-").contains(c);
         });
}

Result<Cron> Cron::parse(std::string_view text, const std::string& zone) {
  if (text.size() > max_text)
    return fail(Errc::invalid_params, fmt::format("cron: longer than {} bytes", max_text));
  std::istringstream stream(lower_case(std::string(text)));
  const std::vector<std::string> words(std::istream_iterator<std::string>(stream), {});
  for (const auto& [alias, meaning] : cron_aliases)
    if (words.size() == 1 && words.front() == alias) return parse(meaning, zone);
  if (words.size() != cron_fields.size())
    return fail(
        Errc::invalid_params,
        "cron: expected five fields (minute, hour, day, month, weekday) as in '30 2 * * *', or @hourly, "
        "@daily, @weekly, @monthly or @yearly");
  Cron cron;
  for (std::size_t i = 0; i < words.size(); ++i)
    for (const CronField& field = cron_fields[i]; const auto item : std::views::split(words[i], ','))
      if (!add_cron_item({item.begin(), item.end()}, field, cron.fields_[i]))
        return fail(Errc::invalid_params,
                    fmt::format("cron: the {} is invalid; use values from {} to {}, as in 5, 1-5, 1,3 or */2",
                                field.name, field.first, field.last));
  if (cron.has(weekdays, 0)) cron.fields_[weekdays].set(7);
  cron.needs_both_days_ = words[days].starts_with('*') || words[weekdays].starts_with('*');
  if (!cron.first_from(absl::CivilMinute(2000)))
    return fail(Errc::invalid_params, "cron: it is never due, because none of its months has such a day");
  if (!load_zone(zone, cron.zone_))
    return fail(
        Errc::invalid_params,
        "zone: this machine does not know the time zone " + zone +
            "; use a name such as Europe/Berlin; if it is right, install or update the package tzdata");
  return cron;
}

bool Cron::has_day(absl::CivilDay day) const {
  const bool by_date = has(days, day.day()),
             by_week = has(weekdays, static_cast<int>(absl::GetWeekday(day)) + 1);
  return has(months, day.month()) && (needs_both_days_ ? by_date && by_week : by_date || by_week);
}

std::optional<absl::CivilMinute> Cron::first_from(absl::CivilMinute from) const {
  constexpr int max_years = 40;  // from one 29 February to the next on the same weekday
  for (absl::CivilMinute at = from; at.year() <= from.year() + max_years;) {
    if (!has(months, at.month()))
      at = absl::CivilMonth(at) + 1;
    else if (!has_day(absl::CivilDay(at)))
      at = absl::CivilDay(at) + 1;
    else if (!has(hours, at.hour()))
      at = absl::CivilHour(at) + 1;
    else if (!has(minutes, at.minute()))
      ++at;
    else
      return at;
  }
  return std::nullopt;
}

std::int64_t Cron::next(std::int64_t time) const {
  const auto local = [this](std::int64_t at) {
    return absl::ToCivilMinute(absl::FromUnixSeconds(at), zone_);
  };
  if (fields_[hours].count() == 24)  // it follows real time, also through an hour that is repeated
    for (time -= time % 60; has_day(absl::CivilDay(local(time + 60))); time += 60)
      if (has(minutes, local(time + 60).minute())) return time + 60;
  // FromCivil gives the first of two equal local times, and the end of the gap for one that is skipped.
  for (auto at = first_from(local(time) + 1); at; at = first_from(*at + 1))
    if (const std::int64_t due = absl::ToUnixSeconds(absl::FromCivil(*at, zone_));
        due > time && (fields_[hours].count() < 24 || local(due) == *at))
      return due;
  return INT64_MAX;
}

std::string Cron::time_text(std::int64_t time) const {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%S%Ez", absl::FromUnixSeconds(time), zone_);
}

}  // namespace p2p
