#include "jobs/schedules/cron.hpp"

#include <gmock/gmock.h>

#include "jobs/schedules/schedule_spec.hpp"

namespace p2p {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

/// The first four due times of 2028, a leap year that begins on a Saturday.
std::string first_times_of_2028(std::string_view expression) {
  const Cron cron = Cron::parse(expression).value();
  std::string all;
  for (std::int64_t i = 0, at = absl::CivilSecond(2028) - absl::CivilSecond(1970) - 1; i < 4; ++i)
    all += ' ' + cron.time_text(at = cron.next(at)).substr(5, 8);
  return all.substr(1);
}

TEST(Cron, counts_weekdays_and_last_days_within_the_month) {
  EXPECT_EQ(first_times_of_2028("0 4 * * TUE#2"), "01-11T04 02-08T04 03-14T04 04-11T04");
  EXPECT_EQ(first_times_of_2028("0 4 * * tue#5"), "02-29T04 05-30T04 08-29T04 10-31T04");
  EXPECT_EQ(first_times_of_2028("0 4 * * 7#1,mon"), "01-02T04 01-03T04 01-10T04 01-17T04");
  EXPECT_EQ(first_times_of_2028("0 4 L * *"), "01-31T04 02-29T04 03-31T04 04-30T04");
  EXPECT_EQ(first_times_of_2028("0 4 15,l feb,jul *"), "02-15T04 02-29T04 07-15T04 07-31T04");
  for (const std::string last_friday : {"friL", "5L", "L5", "fri#L"})
    EXPECT_EQ(first_times_of_2028("0 4 * * " + last_friday), "01-28T04 02-25T04 03-31T04 04-28T04");
}

TEST(Cron, a_range_wraps_around_and_keeps_its_step) {
  for (const auto& [wrapping, listed] : {std::pair{"0 22-6 * * *", "0 0-6,22,23 * * *"},
                                         {"50-10/7 21-4/2 * * *", "50,57,4 21,23,1,3 * * *"},
                                         {"0 0 30-2 nov-feb *", "0 0 30,31,1,2 11,12,1,2 *"},
                                         {"0 0 * * fri-mon", "0 0 * * 5,6,0,1"},
                                         {"0 0 * * fri-tue/2", "0 0 * * 5,0,2"},
                                         {"0 0 * * 7-2", "0 0 * * 0-2"}}) {
    const CronFields one = CronFields::parse(wrapping).value(), other = CronFields::parse(listed).value();
    for (const auto field : {&CronFields::minutes, &CronFields::hours, &CronFields::days, &CronFields::months,
                             &CronFields::weekdays})
      EXPECT_EQ(one.*field, other.*field) << wrapping;
  }
}

TEST(Cron, refuses_misplaced_counts) {
  for (const char* text : {"L * * * *", "0 0 * L *", "0 0 * * L", "0 0 5L * *", "0 0 L/2 * *", "0 0 1#2 * *",
                           "0 0 * * tue#0", "0 0 * * tue#6", "0 0 * * tue#", "0 0 * * #2", "0 0 * * 8#1",
                           "0 0 * * mon-fri#2", "0 0 * * tue#2/2", "0 0 * * L5L", "0 0 */31 * tue#2"})
    EXPECT_FALSE(Cron::parse(text)) << text;
}

TEST(Cron, finds_a_zone_in_any_letter_case) {
  EXPECT_EQ(Cron::zone_spelling("utc"), "UTC");
  EXPECT_EQ(Cron::zone_spelling("EUROPE/berlin"), "Europe/Berlin");
  EXPECT_EQ(Cron::zone_spelling("america/argentina/buenos_aires"), "America/Argentina/Buenos_Aires");
  for (const char* name : {"europe/berlim", "Localtime", "Right/UTC", "POSIXRULES", "europe", "europe/"})
    EXPECT_FALSE(Cron::parse("@daily", Cron::zone_spelling(name))) << name;
}

TEST(CronWords, say_when_it_runs) {
  const std::vector<std::pair<std::string, std::string>> all{
      {"* * * * *", "every minute"},
      {"@hourly", "every hour"},
      {"*/15 * * * *", "every 15 minutes"},
      {"*/45 * * * *", "at minutes 0 and 45 of every hour"},
      {"30 * * * sat,sun", "at minute 30 of every hour on every Saturday and Sunday"},
      {"* 4 * * *", "every minute from 04:00 to 04:59 every day"},
      {"30 2 * * mon-fri", "at 02:30 on every Monday to Friday"},
      {"0 */6 * * *", "at 00:00, 06:00, 12:00 and 18:00 every day"},
      {"*/15 8-11,14 * * *", "every 15 minutes from 08:00 to 11:45 and from 14:00 to 14:45 every day"},
      {"0 22-6 * * *", "every hour from 22:00 to 06:00 every day"},
      {"0 22-6 * * fri-mon",
       "every hour from 00:00 to 06:00 and from 22:00 to 23:00 on every Friday to Monday"},
      {"0 4 * * tue#2", "at 04:00 on the second Tuesday of every month"},
      {"0 4 * jan,jul friL", "at 04:00 on the last Friday of January and July"},
      {"0 4 * nov-feb *", "at 04:00 every day in November to February"},
      {"0 4 1,12,22,L * *", "at 04:00 on the 1st, 12th, 22nd and last day of every month"},
      {"0 4 31 * *", "at 04:00 on the 31st of every month that has such a day"},
      {"@yearly", "at 00:00 on the 1st of January"},
      {"0 4 8-14 * tue", "at 04:00 on the 8th to 14th of every month, and also on every Tuesday"},
      {"0 4 1-31 * tue", "at 04:00 every day"},
      {"0 4 */15 * tue",
       "at 04:00 on every Tuesday, but only if that is the 1st, 16th or 31st of the month"}};
  for (const auto& [text, words] : all) EXPECT_EQ(ScheduleSpec{text}.in_words(), words + " (UTC)");
  EXPECT_EQ(ScheduleSpec{"never"}.in_words(), "");
}

TEST(CronWords, warn_of_two_day_fields_and_offer_what_was_meant) {
  const std::vector<std::pair<std::string, std::string>> all{
      {"0 4 8-14 * tue",
       "for the second Tuesday of every month, write * as the day and tue#2 as the weekday"},
      {"0 4 1-7,15-21 * 1", " mon#1,mon#3 "},
      {"0 4 25-31 * fri", " friL "},
      {"0 4 1-7 * */7", " sun#1 "},
      {"0 4 8-14 * tue#2", "either day field is enough"},
      {"0 4 13 * fri", "write * in the other"},
      {"0 4 1-31 * fri", "so it runs every day"},
      {"0 4 */2 * fri", "both day fields must match"},
      {"0 22-6 * * fri", "not of the following mornings"}};
  for (const auto& [text, advice] : all)
    EXPECT_THAT(ScheduleSpec{text}.doubts(), ElementsAre(HasSubstr(advice))) << text;
  for (const char* text : {"@weekly", "@monthly", "0 4 * * tue#2", "0 4 L * *", "0 4 */2 * *",
                           "0 4 1-31 * 0-6", "0 22-6 * * *", "0 0-6,22-23 * * fri"})
    EXPECT_THAT(ScheduleSpec{text}.doubts(), ElementsAre()) << text;
}

}  // namespace
}  // namespace p2p
