#include "jobs/planning/job_obstacles.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

FanOutRow denial_by(const char* node, const std::string& list) {
  return FanOutRow::of(
      node, to_response(MachinePermission{"denied", "allow_list", "not listed", list + " --node NODE"}));
}

TEST(JobObstacles, machines_share_a_hint_only_if_their_lists_are_equal) {
  const JobObstacles found = job_obstacles({denial_by("a", "x"), denial_by("b", "y"), denial_by("c", "x")});
  ASSERT_EQ(found.denied.size(), 2U);
  EXPECT_EQ(found.denied[0].hint, "x --node a,c");
  EXPECT_EQ(found.denied[1].warning, "b: would be refused: not listed");
}

TEST(JobObstacles, only_a_machine_that_says_so_counts_as_allowed) {
  const JobObstacles found = job_obstacles({FanOutRow::of("a", Value{{"verdict", "allowed"}}),
                                            FanOutRow::of("lost", fail(Errc::not_found, "no route")),
                                            FanOutRow::of("slow", fail(Errc::timeout, "late")),
                                            FanOutRow::of("odd", Value{{"verdict", 1}})});
  EXPECT_TRUE(found.denied.empty());
  ASSERT_EQ(found.unchecked.size(), 3U);
  EXPECT_EQ(found.unchecked[0].cause, "no_response");
  EXPECT_EQ(found.unchecked[1].cause, "no_response");
}

TEST(JobObstacles, the_plan_says_where_denials_would_stop_the_job) {
  const JobObstacles found = job_obstacles({denial_by("b", "x"), denial_by("c", "x")});
  JobPlan plan{.max_failures = 0, .batches = {{"a"}, {"b"}, {"c"}}};
  EXPECT_THAT(found.warnings(plan).back(), ::testing::HasSubstr("stop in batch 2 of 3"));
  plan.max_failures = 1;
  EXPECT_EQ(found.warnings(plan).size(), 1U);
  plan.max_failures.reset();
  EXPECT_EQ(found.warnings(plan).size(), 1U);
}

}  // namespace
}  // namespace p2p
