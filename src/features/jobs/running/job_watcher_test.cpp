#include "jobs/running/job_watcher.hpp"

#include <gtest/gtest.h>

#include "jobs/running/job_failure.hpp"

namespace p2p {
namespace {

TEST(JobWatcher, only_a_watcher_that_confirms_the_end_in_time_has_seen_it) {
  enum class Mishap { none, script, leaves_early, misses_end, is_late, other_confirms };
  using enum Mishap;
  for (const Mishap mishap : {none, script, leaves_early, misses_end, is_late, other_confirms}) {
    const std::string reader = mishap == script ? "1" : "watcher-1";
    const Instant late = Instant() + JobWatcher::time_to_confirm;
    JobWatcher watcher;
    watcher.follows(reader);
    if (mishap == leaves_early) watcher.leaves(reader);
    if (mishap != misses_end) watcher.gets_end(reader);
    EXPECT_EQ(watcher.is_awaited({}), mishap != script && mishap != leaves_early);
    if (mishap == is_late) (void)watcher.is_awaited(late);
    watcher.leaves(mishap == other_confirms ? "watcher-2" : reader);
    EXPECT_FALSE(watcher.is_awaited(late));
    EXPECT_EQ(watcher.has_seen_end(), mishap == none);
  }
}

TEST(JobFailure, a_scheduled_job_is_reported_even_if_it_is_watched_or_a_preview) {
  JobRecord job;
  job.nodes.emplace_back().status = JobNodeStatus::failed;
  job.spec.work = PatchJob{};
  EXPECT_TRUE(has_unreported_failure(job));
  EXPECT_TRUE(failure_of(job, true).was_watched);
  job.spec.work = PatchJob{.preview = true};
  EXPECT_FALSE(has_unreported_failure(job));
  job.spec.runbook.name = "updates";
  job.by.subject = "schedule:updates";
  EXPECT_TRUE(has_unreported_failure(job));
  EXPECT_FALSE(failure_of(job, true).was_watched);
}

}  // namespace
}  // namespace p2p
