#include "jobs/schedules/cron.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

bool allows_value(const CronFields::Values& values, int value) {
  return values[static_cast<std::size_t>(value)];
}

std::filesystem::path zone_folder() {
  const char* const named = std::getenv("TZDIR");  // NOLINT(concurrency-mt-unsafe): nothing changes it
  return named != nullptr && *named != 0 ? named : "/usr/share/zoneinfo";
}

/// The entry of `folder` with this name in any letter case; empty if there is none.
std::string zone_entry(const std::filesystem::path& folder, const std::string& name) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    if (std::string entry = at->path().filename(); lower_case(entry) == lower_case(name)) return entry;
  return {};
}

/// Abseil remembers a failure for ever, so it is asked only for a file that exists.
bool load_zone(const std::string& name, absl::TimeZone& zone) {
  if (name == "UTC") return true;
  std::error_code ignored;
  return Cron::is_zone_name(name) && std::filesystem::is_regular_file(zone_folder() / name, ignored) &&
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

std::string Cron::zone_spelling(const std::string& name) {
  if (lower_case(name) == "utc") return "UTC";
  if (absl::TimeZone ignored; load_zone(name, ignored)) return name;
  std::filesystem::path found;
  for (const std::filesystem::path& part : std::filesystem::path(name)) {
    const std::string entry = zone_entry(zone_folder() / found, part);
    if (entry.empty()) return name;
    found /= entry;
  }
  return found;
}

Result<Cron> Cron::parse(std::string_view text, const std::string& zone) {
  const Result<CronFields> fields = CronFields::parse(text);
  if (!fields) return fail(fields.error());
  Cron cron;
  cron.fields_ = *fields;
  if (!cron.first_from(absl::CivilMinute(2000)))
    return fail(Errc::invalid_params, "cron: it is never due, because none of its months has such a day");
  if (!load_zone(zone, cron.zone_))
    return fail(
        Errc::invalid_params,
        "zone: this machine does not know the time zone " + zone +
            "; use a name such as Europe/Berlin; if it is right, install or update the package tzdata");
  return cron;
}

std::optional<absl::CivilMinute> Cron::first_from(absl::CivilMinute from) const {
  constexpr int max_years = 40;  // from one 29 February to the next on the same weekday
  for (absl::CivilMinute at = from; at.year() <= from.year() + max_years;) {
    if (!allows_value(fields_.months, at.month()))
      at = absl::CivilMonth(at) + 1;
    else if (!fields_.has_day(absl::CivilDay(at)))
      at = absl::CivilDay(at) + 1;
    else if (!allows_value(fields_.hours, at.hour()))
      at = absl::CivilHour(at) + 1;
    else if (!allows_value(fields_.minutes, at.minute()))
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
  if (fields_.hours.count() == 24)  // it follows real time, also through an hour that is repeated
    for (time -= time % 60; fields_.has_day(absl::CivilDay(local(time + 60))); time += 60)
      if (allows_value(fields_.minutes, local(time + 60).minute())) return time + 60;
  // FromCivil gives the first of two equal local times, and the end of the gap for one that is skipped.
  for (auto at = first_from(local(time) + 1); at; at = first_from(*at + 1))
    if (const std::int64_t due = absl::ToUnixSeconds(absl::FromCivil(*at, zone_));
        due > time && (fields_.hours.count() < 24 || local(due) == *at))
      return due;
  return INT64_MAX;
}

std::string Cron::time_text(std::int64_t time) const {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%S%Ez", absl::FromUnixSeconds(time), zone_);
}

}  // namespace p2p
