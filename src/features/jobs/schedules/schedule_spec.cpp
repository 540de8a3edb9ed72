#include "jobs/schedules/schedule_spec.hpp"

#include "jobs/schedules/cron.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr std::array schedule_spec_fields{
    field<&ScheduleSpec::cron>("cron", "Minute, hour, day, month and weekday").required(),
    field<&ScheduleSpec::zone>("zone", "Such as Europe/Berlin; UTC by default")
        .matching(&Cron::is_zone_name, "the name of a time zone, such as Europe/Berlin or UTC"),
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

}  // namespace p2p
