#include "jobs/schedules/schedule_state.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "jobs/schedules/cron.hpp"

namespace p2p {

std::int64_t ScheduleState::next_due(const Cron& cron, std::int64_t time) const {
  std::int64_t due = cron.next(time);
  for (const auto& [first, last] : claims)
    if (first <= due && due <= last) due = cron.next(last);
  return due;
}

bool ScheduleState::advance(const Cron& cron, const Moment& moment) {
  constexpr std::int64_t clock_skew = 30;  // between coordinators
  constexpr int max_counted = 1000;
  const std::int64_t now = moment.now;
  if (cursor > now + clock_skew) cursor = now;
  const std::int64_t first = next_due(cron, cursor);
  if (first > now) return false;
  std::optional<std::int64_t> due;  // the latest one, if it is not too late
  for (std::int64_t at = std::max(cursor, now - moment.late - 1); (at = next_due(cron, at)) <= now;) due = at;
  if (moment.is_doubtful) {
    due.reset();
    pass_over(now);
  }
  if (first != due) {
    cursor = due.value_or(now + 1) - 1;
    int more = 0;
    for (std::int64_t at = first; more < max_counted && (at = cron.next(at)) <= cursor;) ++more;
    std::string reason = moment.is_doubtful ? "the previous writer may have started it" : moment.obstacle;
    if (more > 0)
      reason += fmt::format("; likewise {}{} more until {}", more == max_counted ? "at least " : "", more,
                            cron.time_text(cursor));
    record({first, now, moment.is_doubtful ? "unknown" : "missed", std::move(reason)});
  }
  const bool may_start = moment.running_job.empty();
  if (!due || (may_start && moment.must_wait)) return false;
  cursor = *due;
  claim(cursor, cursor);
  record({cursor, now, may_start ? "starting" : "skipped",
          may_start ? "" : "the earlier job " + moment.running_job + " was still running"});
  return may_start;
}

void ScheduleState::change(const std::string& new_expression, const std::string& new_zone, std::int64_t now) {
  const Result<Cron> old = Cron::parse(expression, zone), cron = Cron::parse(new_expression, new_zone);
  const std::int64_t due = old ? next_due(*old, cursor) : cursor + 1;
  const bool is_open = !expression.empty() && due <= now;
  const bool stays = is_open && (!paused_by.empty() || (old && cron && cron->next(due - 1) == due));
  if (is_open && !stays)
    record({due, now, "missed",
            old ? "the schedule was changed before it could start"
                : "nothing has run from then until the schedule was changed, because the writer could not "
                  "use its zone or expression"});
  cursor = stays ? due - 1 : now;
  expression = new_expression;
  zone = new_zone;
}

/// It claims at most a day, because `now` may be years ahead.
void ScheduleState::pass_over(std::int64_t now) {
  constexpr std::int64_t max_seconds = 86'400;
  if (cursor < now) claim(std::max(cursor + 1, now - max_seconds), now);
  cursor = now;
}

void ScheduleState::add_runs_of(const ScheduleState& copy) {
  for (const auto& interval : copy.claims)
    if (std::ranges::count(claims, interval) == 0) claim(interval.first, interval.last);
  for (const ScheduledRun& run : copy.runs)
    if (std::ranges::count(runs, run.due, &ScheduledRun::due) == 0)
      runs.insert(std::ranges::find_if(runs, [&](const ScheduledRun& own) { return own.due < run.due; }),
                  run);
  if (runs.size() > max_runs) runs.resize(max_runs);
}

/// Beyond the limit, the two closest of the earlier intervals become one. So the gap that a wrong clock has left stays open.
void ScheduleState::claim(std::int64_t first, std::int64_t last) {
  const ScheduleClaim added{first, last};
  claims.insert(std::ranges::upper_bound(claims, added), added);
  if (claims.size() <= max_claims) return;
  const auto gap_after = [](auto at) { return (at + 1)->first - at->last; };
  auto closest = claims.begin();
  for (auto at = closest; at != claims.begin() + max_claims / 2; ++at)
    if (gap_after(at) < gap_after(closest)) closest = at;
  closest->last = std::max(closest->last, (closest + 1)->last);
  claims.erase(closest + 1);
}

void ScheduleState::record(ScheduledRun run) {
  runs.insert(runs.begin(), std::move(run));
  if (runs.size() > max_runs) runs.erase(runs.end() - (runs.back().is_open() ? 2 : 1));
}

}  // namespace p2p
