#include "service_layer/status/planned_work.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

bool is_kept_in_rollout(const ProblemRow& row, bool is_rolling = true) {
  ProblemList list{.problems = {row}};
  drop_planned_work(list, Value{{"shop", Value{{"is_rolling", is_rolling}}}});
  return !list.problems.empty();
}

TEST(PlannedWork, only_a_running_rollout_of_that_service_excuses_different_versions_and_gaps) {
  for (const ProblemCode code : {ProblemCode::service_versions_differ, ProblemCode::service_runs_nowhere}) {
    EXPECT_FALSE(is_kept_in_rollout(ProblemRow::of(make_problem(code, {"shop"}))));
    EXPECT_TRUE(is_kept_in_rollout(ProblemRow::of(make_problem(code, {"shop"})), false));
    EXPECT_TRUE(is_kept_in_rollout(ProblemRow::of(make_problem(code, {"mail"}))));
  }
}

TEST(PlannedWork, too_few_machines_for_the_copies_stay_a_problem) {
  EXPECT_TRUE(is_kept_in_rollout(ProblemRow::of(make_problem(ProblemCode::copies_missing, {"shop"}))));
}

TEST(PlannedWork, a_copy_that_fails_or_is_disabled_stays_a_problem) {
  const auto copy = [](const char* status, const char* step) {
    return ProblemRow{.id = make_problem(ProblemCode::service_not_running, {"shop"}).id,
                      .state = {.status = status, .reason = {.failure = ReportedFailure{.step = step}}}};
  };
  EXPECT_FALSE(is_kept_in_rollout(copy("stopping", "")));
  EXPECT_FALSE(is_kept_in_rollout(copy("stopped", "standby")));
  EXPECT_TRUE(is_kept_in_rollout(copy("stopped", "disabled")));
  EXPECT_TRUE(is_kept_in_rollout(copy("error", "run")));
  EXPECT_TRUE(is_kept_in_rollout(ProblemRow::of(make_problem(ProblemCode::service_unhealthy, {"shop"}))));
}

}  // namespace
}  // namespace p2p
