#include "jobs/schedules/cron_fields.hpp"

#include <charconv>
#include <iterator>
#include <optional>
#include <ranges>
#include <sstream>
#include <vector>

#include <fmt/format.h>

#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

struct CronField {
  std::string_view name{};
  std::size_t first = 0, last = 0;
  std::size_t period = 0;  ///< how many different values it has; 7 is a second number for Sunday
  CronFields::Values CronFields::* values = nullptr;
  std::string_view names{}, own_forms{};
};
constexpr std::array<CronField, 5> cron_field_table{
    {{"minute", 0, 59, 60, &CronFields::minutes},
     {"hour", 0, 23, 24, &CronFields::hours},
     {"day of the month", 1, 31, 31, &CronFields::days, "", ", or L for the last day"},
     {"month", 1, 12, 12, &CronFields::months, "jan feb mar apr may jun jul aug sep oct nov dec"},
     {"day of the week", 0, 7, 7, &CronFields::weekdays, "sun mon tue wed thu fri sat",
      ", or tue#2 for the second Tuesday and friL for the last Friday"}}};
constexpr std::array<std::pair<std::string_view, std::string_view>, 7> cron_aliases{
    {{"@hourly", "0 * * * *"},
     {"@daily", "0 0 * * *"},
     {"@midnight", "0 0 * * *"},
     {"@weekly", "0 0 * * 0"},
     {"@monthly", "0 0 1 * *"},
     {"@yearly", "0 0 1 1 *"},
     {"@annually", "0 0 1 1 *"}}};

std::optional<std::size_t> cron_number(std::string_view text, std::size_t first, std::size_t last) {
  std::size_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  const bool is_number = error == std::errc() && end == text.data() + text.size();
  return is_number && value >= first && value <= last ? std::optional(value) : std::nullopt;
}

std::optional<std::size_t> cron_value(std::string_view text, const CronField& field) {
  if (text.size() == 3 && field.names.contains(text)) return field.first + field.names.find(text) / 4;
  return cron_number(text, field.first, field.last);
}

/// `*`, `5`, `1-5` or `22-6`, with an optional `/STEP`.
bool add_cron_range(std::string_view item, const CronField& field, CronFields& fields) {
  const std::string_view range = item.substr(0, item.find('/')), from = range.substr(0, range.find('-'));
  const auto step = range == item ? 1U : cron_number(item.substr(range.size() + 1), 1, field.last + 1);
  const auto first = range == "*" ? field.first : cron_value(from, field);
  auto last = range == "*" || range != item ? field.last : first;
  if (from != range) last = cron_value(range.substr(from.size() + 1), field);
  if (!step || !first || !last) return false;
  if (*first > *last) {
    if (field.values == &CronFields::hours) fields.wraps_midnight = true;
    *last += field.period;
  }
  for (std::size_t value = *first; value <= *last; value += *step)
    (fields.*field.values).set(field.first + (value - field.first) % field.period);
  return true;
}

/// `tue#2`, or the last Friday as other programs write it: `friL`, `Lfri` or `fri#L`.
bool add_cron_weekday_of_month(std::string_view item, const CronField& field, CronFields& fields) {
  std::optional<std::size_t> week = CronFields::last_week + 1;
  if (const std::size_t mark = item.find('#'); mark != std::string_view::npos) {
    if (item.substr(mark) != "#l") week = cron_number(item.substr(mark + 1), 1, CronFields::last_week);
    item = item.substr(0, mark);
  } else if (item.ends_with('l')) {
    item.remove_suffix(1);
  } else if (item.starts_with('l')) {
    item.remove_prefix(1);
  } else {
    return false;
  }
  const auto weekday = cron_value(item, field);
  if (!week || !weekday) return false;
  fields.weekdays_by_week.at(*week - 1).set(*weekday % field.period);
  return true;
}

bool add_cron_item(std::string_view item, const CronField& field, CronFields& fields) {
  if (add_cron_range(item, field, fields)) return true;
  if (field.values == &CronFields::weekdays) return add_cron_weekday_of_month(item, field, fields);
  if (field.values != &CronFields::days || item != "l") return false;
  fields.has_last_day = true;
  return true;
}

}  // namespace

Result<CronFields> CronFields::parse(std::string_view text) {
  if (text.size() > max_text)
    return fail(Errc::invalid_params, fmt::format("cron: longer than {} bytes", max_text));
  std::istringstream stream(lower_case(std::string(text)));
  const std::vector<std::string> words(std::istream_iterator<std::string>(stream), {});
  for (const auto& [alias, meaning] : cron_aliases)
    if (words.size() == 1 && words.front() == alias) return parse(meaning);
  if (words.size() != cron_field_table.size())
    return fail(
        Errc::invalid_params,
        "cron: expected five fields (minute, hour, day, month, weekday) as in '30 2 * * *', or @hourly, "
        "@daily, @weekly, @monthly or @yearly");
  CronFields fields;
  for (std::size_t i = 0; i < words.size(); ++i)
    for (const CronField& field = cron_field_table[i]; const auto item : std::views::split(words[i], ','))
      if (!add_cron_item({item.begin(), item.end()}, field, fields))
        return fail(
            Errc::invalid_params,
            fmt::format("cron: the {} is invalid; use values from {} to {}, as in 5, 1-5, 1,3 or */2{}",
                        field.name, field.first, field.last, field.own_forms));
  fields.needs_both_days = words[2].starts_with('*') || words[4].starts_with('*');
  return fields;
}

bool CronFields::has_day(absl::CivilDay day) const {
  const auto date = static_cast<std::size_t>(day.day()),
             weekday = (static_cast<std::size_t>(absl::GetWeekday(day)) + 1) % 7;
  const bool by_date = days[date] || (has_last_day && (day + 1).day() == 1);
  const bool by_week = weekdays[weekday] || weekdays_by_week[(date - 1) / 7][weekday] ||
                       (weekdays_by_week[last_week][weekday] && (day + 7).month() != day.month());
  return months[static_cast<std::size_t>(day.month())] &&
         (needs_both_days ? by_date && by_week : by_date || by_week);
}

}  // namespace p2p
