#include <random>
#include <set>

#include <gmock/gmock.h>

#include "jobs/schedules/cron.hpp"
#include "jobs/schedules/schedule_state.hpp"

namespace p2p {
namespace {

constexpr std::int64_t year_2027 = 1'798'761'600, one_day = 86'400;

/// The next three due times after a time in UTC, without their years and seconds.
std::string due_times(std::string_view expression, const std::string& zone, absl::CivilSecond from) {
  const Cron cron = Cron::parse(expression, zone).value();
  std::string all;
  for (std::int64_t i = 0, at = from - absl::CivilSecond(1970); i < 3; ++i)
    all += ' ' + cron.time_text(at = cron.next(at)).erase(16, 3).substr(5);
  return all.substr(1);
}

TEST(Cron, a_daily_job_runs_once_when_its_time_is_skipped_or_repeated) {
  EXPECT_EQ(due_times("30 2 * * *", "Europe/Berlin", absl::CivilDay(2025, 3, 29)),
            "03-29T02:30+01:00 03-30T03:00+02:00 03-31T02:30+02:00");
  EXPECT_EQ(due_times("30 2 * * *", "Europe/Berlin", absl::CivilDay(2025, 10, 25)),
            "10-25T02:30+02:00 10-26T02:30+02:00 10-27T02:30+01:00");
  EXPECT_EQ(due_times("@daily", "America/Santiago", absl::CivilDay(2024, 9, 7)),
            "09-07T00:00-04:00 09-08T01:00-03:00 09-09T00:00-03:00");
}

TEST(Cron, hourly_jobs_stay_hourly_all_year) {
  for (const char* zone : {"Europe/Berlin", "America/Santiago"}) {
    const Cron cron = Cron::parse("30 * * * *", zone).value();
    for (std::int64_t at = cron.next(year_2027); at < year_2027 + 365 * one_day; at += 3600)
      ASSERT_EQ(cron.next(at), at + 3600) << zone;
  }
}

TEST(Cron, either_day_field_matches_unless_one_begins_with_a_star) {
  const absl::CivilDay from(2027, 1, 2);
  EXPECT_EQ(due_times("0 0 13 * FRI", "UTC", from), "01-08T00:00+00:00 01-13T00:00+00:00 01-15T00:00+00:00");
  EXPECT_EQ(due_times("0 0 */2 * 5", "UTC", from), "01-15T00:00+00:00 01-29T00:00+00:00 02-05T00:00+00:00");
  EXPECT_EQ(due_times(" 0\t0 * * sat-sun\r\n", "UTC", from),
            "01-03T00:00+00:00 01-09T00:00+00:00 01-10T00:00+00:00");
  EXPECT_EQ(due_times("5/20 0 29 2 */7", "UTC", absl::CivilDay(2088, 3, 1)),
            "02-29T00:05+00:00 02-29T00:25+00:00 02-29T00:45+00:00");
}

TEST(Cron, refuses_what_it_cannot_run) {
  for (const char* text :
       {"", "* * * *", "* * * * * *", "@reboot", "60 * * * *", "* * 0 * *", "*/0 * * * *", "*/90 * * * *",
        "1, * * * *", "-1 * * * *", "1- * * * *", "*-5 * * * *", "* * * mon *", "0 0 30 2 *", "0 0 31 4,6 *"})
    EXPECT_FALSE(Cron::parse(text)) << text;
  for (const char* zone : {"", "localtime", "/etc/localtime", "Europe/../UTC", "Europe", "Europe/Berlim",
                           "right/UTC", "Fixed/UTC+01:00:00"})
    EXPECT_FALSE(Cron::parse("@daily", zone)) << zone;
}

TEST(ScheduleState, resumes_after_the_clock_was_years_ahead_for_hours) {
  const Cron cron = Cron::parse("* * * * *").value();
  ScheduleState state{.cursor = year_2027};
  const auto starts_in_200_minutes = [&](std::int64_t from) {
    int count = 0;
    for (std::int64_t now = from; now < from + 12'000; now += 20)
      count += state.advance(cron, {now, 300}) ? 1 : 0;
    return count;
  };
  EXPECT_EQ(starts_in_200_minutes(year_2027 + 30), 200);
  EXPECT_EQ(starts_in_200_minutes(year_2027 + 2000 * one_day), 200);
  EXPECT_EQ(starts_in_200_minutes(year_2027 + 24'030), 200);
  EXPECT_EQ(starts_in_200_minutes(year_2027 + 30), 0);
}

TEST(ScheduleState, no_due_time_starts_twice_whatever_happens_to_the_clock_and_the_expression) {
  const std::array crons{Cron::parse("* * * * *").value(),
                         Cron::parse("*/5 0-22 * * *", "Europe/Berlin").value()};
  for (unsigned seed = 0; seed < 20; ++seed) {
    std::mt19937 chance(seed);
    const auto below = [&](unsigned limit) { return static_cast<std::int64_t>(chance() % limit); };
    ScheduleTable table;
    table.schedules["a"].cursor = year_2027;
    std::set<std::int64_t> started;
    for (std::int64_t real = year_2027, offset = 0; real < year_2027 + 20'000; real += below(50)) {
      if (below(40) == 0)
        offset =
            std::array<std::int64_t, 5>{0, below(60), -below(3000), 900 * one_day, -one_day}[chance() % 5];
      if (below(40) == 0) table = from_stored<ScheduleTable>(to_stored(table)).value();
      ScheduleState& state = table.schedules["a"];
      const ScheduleState::Moment moment{real + offset, 300, below(50) == 0, below(9) == 0 ? "job" : "",
                                         below(5) == 0};
      if (below(50) == 0) state.cursor = moment.now;  // removed and set again
      if (!state.advance(crons[below(9) == 0 ? 1 : 0], moment)) continue;
      const std::int64_t due = state.runs.front().due;
      ASSERT_TRUE(started.insert(due).second) << seed;
      ASSERT_TRUE(due <= moment.now && moment.now <= due + moment.late) << seed;
      ASSERT_TRUE(!moment.is_doubtful && !moment.must_wait && moment.running_job.empty()) << seed;
      ASSERT_LE(state.claims.size(), ScheduleState::max_claims);
    }
    EXPECT_GT(started.size(), 50U) << seed;
  }
}

TEST(ScheduleState, every_due_time_is_in_exactly_one_result) {
  const Cron cron = Cron::parse("* * * * *").value();
  std::mt19937 chance(1);
  ScheduleState state{.cursor = year_2027};
  std::int64_t expected = year_2027 + 60, now = year_2027;
  for (int step = 0; step < 5000; ++step) {
    now += static_cast<std::int64_t>(chance() % (step % 10 == 0 ? 900 : 40));
    (void)state.advance(cron, {now, step % 2 == 0 ? 10 : 300, chance() % 50 == 0,
                               chance() % 9 == 0 ? "job" : "", chance() % 3 == 0, "down"});
    for (; !state.runs.empty(); state.runs.pop_back()) {
      const ScheduledRun& run = state.runs.back();
      ASSERT_EQ(run.due, expected);
      ASSERT_EQ(run.needs_report(), run.result != "starting");
      const std::size_t more = run.reason.find("likewise ");
      expected += 60 * (more == std::string::npos ? 1 : 1 + std::stol(run.reason.substr(more + 9)));
    }
    ASSERT_GT(expected, now - 60);
  }
}

TEST(ScheduleState, an_edit_keeps_or_reports_the_due_times_that_are_open) {
  const auto results = [](const std::string& zone, const std::string& expression, std::int64_t now) {
    ScheduleState state{.expression = "@hourly", .zone = zone};
    state.change(expression, "UTC", now);
    (void)state.advance(Cron::parse(expression).value(), {.now = now, .late = 300});
    std::string all;
    for (const ScheduledRun& run : state.runs) all += run.result;
    return all;
  };
  EXPECT_EQ(results("UTC", "1 * * * *", 100), "");
  EXPECT_EQ(results("UTC", "0 * * * *", 3700), "starting");
  EXPECT_EQ(results("UTC", "1 * * * *", 3700), "missed");
  EXPECT_EQ(results("Mars/Base", "@hourly", 9000), "missed");
}

TEST(ScheduleTable, a_restore_also_pauses_a_schedule_that_only_a_later_release_can_read) {
  const Value stored = Value::from_json(
      R"({"version":2,"schedules":{"later":{"paused_by":"","min_level":999}},"restores":[]})");
  ScheduleTable table = from_stored<ScheduleTable>(stored).value();
  for (const char* by : {"a restore", "a recovery"})
    for (const char* name : {"later", "usual"}) table.pause(name, by);
  EXPECT_EQ(to_stored(table)["schedules"]["later"].to_json(), R"({"paused_by":"a restore","min_level":999})");
  EXPECT_FALSE(table.schedules.contains("later"));
  EXPECT_EQ(table.schedules.at("usual").paused_by, "a restore");
}

TEST(ScheduleTable, it_is_written_back_with_the_members_and_rows_of_a_later_release) {
  const std::string text =
      R"({"version":2,"schedules":{"b":{"min_level":999},"c":{"cron":"0 0 29 2 *","zone":"UTC","new":1,)"
      R"("writer":"local mode","paused_by":"","cursor":60,"claims":[[1,60]],"runs":[{"due":60,"decided":61,)"
      R"("result":"done","reason":"","job":"j","dismissed":false,"warning":"","reported":false,"new":2}]}},)"
      R"("restores":[],"new":3})";
  const ScheduleTable table = from_stored<ScheduleTable>(Value::from_json(text)).value();
  EXPECT_EQ(to_stored(table).to_json(), text);
  EXPECT_NE(table.skipped("b"), nullptr);
  EXPECT_EQ(table.schedules.at("c").runs.at(0).job, "j");
}

}  // namespace
}  // namespace p2p
