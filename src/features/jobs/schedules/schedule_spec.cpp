#include "jobs/schedules/schedule_spec.hpp"

#include "jobs/schedules/cron.hpp"
#include "jobs/schedules/cron_words.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

/// Runbooks::change corrects the letter case.
bool is_zone_name_in_any_case(std::string_view name) {
  std::string capitalised(name);
  if (!name.empty() && name.front() >= 'a' && name.front() <= 'z')
    capitalised.front() = static_cast<char>(name.front() - 'a' + 'A');
  return Cron::is_zone_name(capitalised);
}

constexpr std::array schedule_spec_fields{
    field<&ScheduleSpec::cron>("cron", "Minute, hour, day, month and weekday").required(),
    field<&ScheduleSpec::zone>("zone", "Such as Europe/Berlin, in any letter case; UTC by default")
        .matching(&is_zone_name_in_any_case, "the name of a time zone, such as Europe/Berlin or UTC"),
    field<&ScheduleSpec::late>("late_ms",
                               "A run that cannot start within this time is missed; five minutes by default")
        .range(ScheduleSpec::min_late, ScheduleSpec::max_late)};

}  // namespace

constinit const DocumentType ScheduleSpec::document = document_type<ScheduleSpec>(schedule_spec_fields);

Result<void> ScheduleSpec::validate() const {
  const Result<Cron> parsed = Cron::parse(cron);
  return parsed ? Result<void>() : fail(parsed.error());
}

Result<std::vector<std::string>> ScheduleSpec::next_times(WallTime now) const {
  const Result<Cron> parsed = Cron::parse(cron, zone);
  if (!parsed) return fail(parsed.error());
  std::vector<std::string> times;
  for (std::int64_t at = WallTime::clock::to_time_t(now); times.size() < 3;)
    times.push_back(parsed->time_text(at = parsed->next(at)));
  return times;
}

std::string ScheduleSpec::in_words() const {
  const Result<CronFields> fields = CronFields::parse(cron);
  return fields ? cron_in_words(*fields) + " (" + zone + ')' : "";
}

std::vector<std::string> ScheduleSpec::doubts() const {
  const Result<CronFields> fields = CronFields::parse(cron);
  return fields ? cron_doubts(*fields) : std::vector<std::string>();
}

}  // namespace p2p
