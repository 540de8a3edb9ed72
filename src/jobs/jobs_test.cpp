#include "jobs/jobs.hpp"

#include <gtest/gtest.h>

#include "bridge/bridge_harness_test.hpp"
#include "state/state_test_kit.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A node that keeps jobs, and web-1, whose responses the test makes up.
class JobsTest : public testing::Test {
 protected:
  JobsTest() { open(); }

  void open() {
    jobs_.reset();
    jobs_.emplace(
        Jobs::Parts{executor_, cluster_.node.rpc, *state_, log_, random_, [this] { return cluster_.rows; }},
        "node-1", "jobs");
  }
  std::string start() {
    Caller ann;
    ann.subject = "ann";
    ann.role = Role::admin;
    const Result<Value> job = jobs_->start(
        Value{{"command", "uptime"}, {"select", Value{{"nodes", Value::array({"web-1"})}}}}, ann, {});
    EXPECT_TRUE(job) << job.error().message();
    settle();
    return (*job)["job_id"].as_string();
  }
  void settle() {
    for (int i = 0; i < 4; ++i) {
      executor_.run_ready();
      executor_.run_pool();
    }
  }
  void respond(Result<Value> result) {
    cluster_.remote.respond(std::move(result));
    settle();
  }
  [[nodiscard]] std::string status_of(const std::string& job) const {
    return jobs_->find(job)["status"].as_string();
  }

  test_state::TempFolder folder_;
  Result<StateDir> state_ = StateDir::open(folder_ / "state");
  FakeCluster cluster_;
  ManualExecutor& executor_ = cluster_.node.executor;
  CaptureLog log_;
  SystemRandom random_;
  std::optional<Jobs> jobs_;
};

TEST_F(JobsTest, the_oldest_that_have_ended_are_removed_with_their_files) {
  const std::string running = start(), first = start();
  for (std::size_t i = 0; i <= Jobs::max_kept; ++i) {
    respond(fail(Errc::overloaded, "no place"));
    (void)start();
  }
  respond(fail(Errc::overloaded, "no place"));
  EXPECT_EQ(jobs_->list().size(), Jobs::max_kept + 1) << "and the one that runs";
  EXPECT_EQ(status_of(running), "running");
  EXPECT_THROW((void)jobs_->find(first), Error);
  EXPECT_FALSE(std::filesystem::exists(folder_ / "state/jobs" / (first + ".json")));
  EXPECT_TRUE(std::filesystem::exists(folder_ / "state/jobs" / (running + ".json")));
}

TEST_F(JobsTest, after_a_restart_a_command_is_followed_and_not_started_again) {
  const std::string job = start();
  respond(Value{{"started", true}});
  const std::size_t calls = cluster_.remote.sent.size();
  open();
  EXPECT_EQ(status_of(job), "running");
  jobs_->resume();
  settle();
  ASSERT_EQ(cluster_.remote.sent.size(), calls + 1);
  EXPECT_EQ(cluster_.remote.sent.back().path, "system/follow_command");
}

TEST_F(JobsTest, the_end_of_a_job_is_saved_once_the_disk_has_room) {
  const std::string job = start();
  {
    const test_state::Blocked full(folder_.path() / "state/jobs" / (job + ".json"));
    respond(fail(Errc::overloaded, "no place"));
    executor_.advance(60s);
    settle();
  }
  EXPECT_NE(status_of(job), "running");
  executor_.advance(60s);
  settle();
  open();
  EXPECT_NE(status_of(job), "running") << "it would go on";
}

TEST_F(JobsTest, those_of_a_user_whose_access_has_ended_are_cancelled) {
  const std::string job = start();
  respond(Value{{"started", true}});
  jobs_->cancel_revoked([](const Caller& by, WallTime) { return by.subject == "eve"; });
  EXPECT_EQ(jobs_->find(job)["stopped_by"], Value());
  jobs_->cancel_revoked([](const Caller& by, WallTime) { return by.subject == "ann"; });
  settle();
  EXPECT_EQ(jobs_->find(job)["stopped_by"], Value("cancel"));
  EXPECT_EQ(cluster_.remote.sent.back().path, "system/stop_command");
}

}  // namespace
}  // namespace p2p
