#include <gtest/gtest.h>

#include "audit/call_summaries.hpp"
#include "audit/log_growth.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

AuditRecord counted_call(std::string actor, std::string outcome) {
  AuditRecord call;
  call.actor = std::move(actor);
  call.object = "stock/count@n1";
  call.outcome = std::move(outcome);
  return call;
}

TEST(CallSummaries, each_outcome_gets_one_record_after_a_minute) {
  CallSummaries summaries;
  const Instant start{};
  for (const char* outcome : {"ok", "timeout", "ok"})
    summaries.add(counted_call("service:a@n1", outcome), start);
  EXPECT_FALSE(summaries.is_due(start + 59s));
  EXPECT_TRUE(summaries.is_due(start + 60s));
  const std::vector<AuditRecord> records = summaries.take();
  ASSERT_EQ(records.size(), 2U);
  EXPECT_EQ(records[0].count, 2U);
  EXPECT_EQ(records[1].outcome, "timeout");
  EXPECT_FALSE(summaries.is_due(start + 1h));
}

TEST(CallSummaries, too_many_callers_are_combined_and_no_call_is_lost) {
  CallSummaries summaries;
  for (int i = 0; i < 1000; ++i) summaries.add(counted_call("service:a@n" + std::to_string(i), "ok"), {});
  const std::vector<AuditRecord> records = summaries.take();
  ASSERT_EQ(records.size(), CallSummaries::max_keys + 1);
  EXPECT_EQ(records.back().actor, "service:others");
  EXPECT_EQ(records.back().count, 1000 - CallSummaries::max_keys);
}

TEST(LogGrowth, follows_the_last_hour_within_the_limits) {
  LogGrowth growth;
  const Instant start{};
  growth.add(start, 0);
  growth.add(start + 5s, 1000);
  EXPECT_EQ(growth.in_a_week({}, 0), 0U) << "the records of a start are no trend";
  growth.add(start + 1h, 1000);
  EXPECT_EQ(growth.in_a_week({}, 500), 168'000U);
  EXPECT_EQ(growth.in_a_week({.bytes = 2000}, 500), 1500U);
  EXPECT_EQ(growth.in_a_week({.age = 24h}, 500), 47'500U);
  growth.add(start + 2h, 1000);
  EXPECT_EQ(growth.in_a_week({}, 500), 0U);
}

}  // namespace
}  // namespace p2p
