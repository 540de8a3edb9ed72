#include "../unit_outcome.hpp"

#include <gmock/gmock.h>

namespace system_service {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

/// Of a service that runs.
UnitState state_with(const std::string& more) {
  return parse_unit_state(
      "Type=simple\nLoadState=loaded\nActiveState=active\nSubState=running\nResult=success\n"
      "ExecMainCode=0\nExecMainStatus=0\nInvocationID=a1\n" +
      more);
}
std::string after(std::string_view action, const std::string& more) {
  return explain_state("web.service", action, state_with(""), state_with(more));
}

TEST(UnitOutcome, a_unit_that_runs_has_the_state_that_a_start_asks_for) {
  EXPECT_THAT(after("start", ""), IsEmpty());
  EXPECT_THAT(after("restart", ""), IsEmpty());
  EXPECT_THAT(after("start", "Type=\nSubState=waiting\n"), IsEmpty());  // a timer
}

TEST(UnitOutcome, a_task_that_has_ended_well_needs_not_run) {
  EXPECT_THAT(after("start", "Type=oneshot\nActiveState=inactive\nSubState=dead\n"), IsEmpty());
  EXPECT_THAT(after("start", "ActiveState=inactive\nSubState=dead\n"),
              HasSubstr("web.service is not running"));
}

TEST(UnitOutcome, a_failed_unit_says_how_it_failed) {
  const std::string failed = "ActiveState=failed\nSubState=failed\nResult=exit-code\nExecMainCode=1\n";
  EXPECT_EQ(after("start", failed + "ExecMainStatus=3\n"),
            "web.service has failed: its process exited with status 3");
  EXPECT_THAT(after("start", failed + "ExecMainStatus=203\n"), HasSubstr("its program cannot be run"));
  EXPECT_THAT(after("start", failed + "Result=signal\nExecMainCode=2\nExecMainStatus=9\n"),
              HasSubstr("signal 9"));
  EXPECT_THAT(after("start", failed + "Result=timeout\n"), HasSubstr("systemd time limit"));
  EXPECT_THAT(after("start", failed + "Result=start-limit-hit\n"),
              HasSubstr("systemctl reset-failed web.service"));
}

TEST(UnitOutcome, a_unit_that_systemd_starts_again_and_again_has_failed) {
  EXPECT_THAT(
      after("start", "ActiveState=activating\nSubState=auto-restart\nExecMainCode=1\nExecMainStatus=1\n"),
      HasSubstr("systemd is restarting it: its process exited with status 1"));
  EXPECT_THAT(after("start", "InvocationID=b2\n"), HasSubstr("failed after it started"));
}

TEST(UnitOutcome, a_unit_that_is_not_ready_yet_is_still_starting) {
  EXPECT_EQ(after("restart", "ActiveState=activating\nSubState=start\n"),
            "web.service is still starting (start)");
}

TEST(UnitOutcome, a_stopped_unit_does_not_run_however_it_ended) {
  EXPECT_THAT(after("stop", "ActiveState=inactive\n"), IsEmpty());
  EXPECT_THAT(after("stop", "ActiveState=failed\nResult=timeout\n"), IsEmpty());
  EXPECT_THAT(after("stop", ""), HasSubstr("is running again"));
  EXPECT_THAT(after("stop", "ActiveState=deactivating\nSubState=stop-sigterm\n"),
              HasSubstr("still stopping"));
}

TEST(UnitOutcome, a_unit_that_is_missing_or_masked_is_named) {
  EXPECT_EQ(after("start", "LoadState=not-found\nActiveState=inactive\n"), "there is no unit web.service");
  EXPECT_THAT(after("start", "LoadState=masked\nActiveState=inactive\n"),
              HasSubstr("systemctl unmask web.service"));
}

TEST(UnitOutcome, a_masked_unit_can_be_stopped) {
  EXPECT_THAT(after("stop", "LoadState=masked\nActiveState=inactive\n"), IsEmpty());
}

TEST(UnitOutcome, enable_and_disable_are_judged_by_the_state_of_the_file) {
  EXPECT_THAT(after("enable", "ActiveState=failed\nUnitFileState=enabled\n"), IsEmpty());
  EXPECT_THAT(after("disable", "UnitFileState=disabled\n"), IsEmpty());
  EXPECT_THAT(after("enable", "UnitFileState=static\n"), HasSubstr("no [Install] section"));
  EXPECT_THAT(after("disable", "UnitFileState=enabled-runtime\n"), HasSubstr("still enabled-runtime"));
}

TEST(UnitOutcome, the_last_start_in_the_journal_tells_whether_it_was_skipped) {
  const std::string skipped = "T systemd[1]: a.service was skipped because of an unmet condition check",
                    starting = "T systemd[1]: Starting a.service...",
                    finished = "T systemd[1]: Finished a.service.";
  using Lines = std::vector<std::string>;
  EXPECT_EQ(is_skipped(Lines{finished, skipped}), true);
  EXPECT_EQ(is_skipped(Lines{skipped, starting, finished}), false);
  EXPECT_EQ(is_skipped(Lines{skipped, starting}), std::nullopt);
  EXPECT_EQ(is_skipped(Lines{"T sh[7]: a file was skipped because it is empty"}), std::nullopt);
}

}  // namespace
}  // namespace system_service
