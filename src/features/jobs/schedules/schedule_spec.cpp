#include "jobs/schedules/schedule_spec.hpp"

#include "jobs/job_request.hpp"
#include "jobs/schedules/cron.hpp"

namespace p2p {

Result<ScheduleSpec> ScheduleSpec::read(const Value& object) {
  constexpr std::array<std::string_view, 3> members{"cron", "zone", "late_ms"};
  if (auto known = check_known_members(object, members); !known) return fail(known.error());
  ScheduleSpec spec{.cron = text_in(object["cron"])};
  if (auto cron = Cron::parse(spec.cron); !cron) return fail(cron.error());
  if (!object["zone"].is_null()) spec.zone = text_in(object["zone"]);
  if (!Cron::is_zone_name(spec.zone))
    return invalid_job("zone: expected the name of a time zone, such as Europe/Berlin or UTC");
  spec.late = time_in(object["late_ms"]).value_or(spec.late);
  if (spec.late < min_late || spec.late > max_late)
    return invalid_job("late_ms: must be from 10 seconds to 24 hours");
  return spec;
}

Result<Value> ScheduleSpec::next_times(WallTime now) const {
  const Result<Cron> parsed = Cron::parse(cron, zone);
  if (!parsed) return fail(parsed.error());
  Value times = Value::array();
  for (std::int64_t at = WallTime::clock::to_time_t(now); times.size() < 3;)
    times.push_back(parsed->time_text(at = parsed->next(at)));
  return times;
}

}  // namespace p2p
