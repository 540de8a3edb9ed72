#include "jobs/jobs.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "bridge/bridge_harness_test.hpp"
#include "jobs/planning/job_intake.hpp"
#include "state/cluster_keys.hpp"
#include "state/state_test_kit.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A node that keeps jobs, and web-1, whose responses the test makes up.
class JobsTest : public testing::Test {
 protected:
  JobsTest() { open(); }
  /// Calls that nobody waits for keep themselves alive until they end.
  ~JobsTest() override {
    intake_.reset();
    jobs_.reset();
    cluster_.node.runner.fail_all();
    executor_.run_ready();
  }

  void open() {
    intake_.reset();
    jobs_.reset();
    Jobs::Parts parts{executor_, peers_, *state_, log_, random_, [this] {
                        ++readings_;
                        return cluster_.rows;
                      }};
    parts.fleet = [this] { return fleet_; };
    jobs_.emplace(std::move(parts), "node-1", "jobs");
    intake_.emplace(JobIntake::Parts{*jobs_, peers_, leadership_, *state_, "keys",
                                     [this](const AuditEvent&, const auto& done) { done(recorded_); }});
  }
  void begin(Value body, const Result<void>& recorded = {}) {
    Caller ann;
    ann.subject = "ann";
    ann.role = Role::admin;
    ann.credential = TokenOrigin{"ann", "token-of-ann"};
    response_ = Value();
    recorded_ = recorded;
    intake_->submit(read_job_spec(body.set("command", "uptime")).value(), {std::make_shared<Caller>(ann)},
                    [this](Result<Value> job) { response_ = std::move(job); });
  }
  std::string start(const char* nodes = "web-1") {
    begin(Value{{"select", Value{{"nodes", nodes}}}, {"batch", 1}});
    settle();
    return response_.value()["job_id"].as_string();
  }
  void settle() {
    for (int i = 0; i < 6; ++i) {
      executor_.run_ready();
      executor_.run_pool();
    }
  }
  /// To the last start, which a read accompanies.
  void respond(Result<Value> result) {
    cluster_.remote.respond(std::move(result), cluster_.remote.sent.size() - 2);
    settle();
  }
  [[nodiscard]] std::string status_of(const std::string& job) const {
    return jobs_->find(job)["status"].as_string();
  }

  test_state::TempFolder folder_;
  Result<StateDir> state_ = StateDir::open(folder_ / "state");
  FakeCluster cluster_;
  ManualExecutor& executor_ = cluster_.node.executor;
  Peers peers_{executor_, "node-1", {.rpc = &cluster_.node.rpc}};
  CaptureLog log_;
  SystemRandom random_;
  Result<Value> response_;
  Result<void> recorded_;
  ClusterViewPtr fleet_ = std::make_shared<const ClusterView>();
  int readings_ = 0;
  Leadership leadership_{peers_};
  std::optional<Jobs> jobs_;
  std::optional<JobIntake> intake_;
};

TEST_F(JobsTest, the_oldest_that_have_ended_are_removed_with_their_files) {
  const std::string running = start(), first = start();
  for (std::size_t i = 0; i <= Jobs::max_kept; ++i) {
    respond(fail(Errc::method_failed, "no shell"));
    (void)start();
  }
  executor_.advance(11s);  // until then their first followers are expected
  respond(fail(Errc::method_failed, "no shell"));
  EXPECT_EQ(jobs_->list().size(), Jobs::max_kept + 1) << "and the one that runs";
  EXPECT_EQ(status_of(running), "running");
  EXPECT_THROW((void)jobs_->find(first), Error);
  EXPECT_FALSE(std::filesystem::exists(folder_ / "state/jobs" / (first + ".json")));
  EXPECT_TRUE(std::filesystem::exists(folder_ / "state/jobs" / (running + ".json")));
}

TEST_F(JobsTest, a_job_that_has_ended_last_is_kept_although_it_has_started_first) {
  const std::string slow = start();
  for (std::size_t i = 0; i <= Jobs::max_kept; ++i) {
    (void)start();
    respond(fail(Errc::method_failed, "no shell"));
  }
  executor_.advance(11s);
  (void)jobs_->cancel(slow);
  executor_.advance(60s);
  (void)start();
  respond(fail(Errc::method_failed, "no shell"));
  EXPECT_EQ(status_of(slow), "cancelled");
}

TEST_F(JobsTest, nothing_starts_and_no_id_is_given_before_the_job_is_on_disk) {
  begin(Value{{"select", Value{{"nodes", "web-1"}}}});
  executor_.run_ready();
  EXPECT_EQ(response_, Value());
  EXPECT_TRUE(cluster_.remote.sent.empty());
  executor_.run_pool();
  executor_.run_ready();
  open();
  EXPECT_EQ(jobs_->find(response_.value()["job_id"].as_string())["nodes"][0]["status"], Value("running"));
}

TEST_F(JobsTest, nothing_starts_without_its_audit_record) {
  begin(Value{{"select", Value{{"nodes", "web-1"}}}}, fail(Errc::audit_unavailable, "disk full"));
  settle();
  EXPECT_FALSE(response_);
  EXPECT_TRUE(cluster_.remote.sent.empty());
  EXPECT_TRUE(jobs_->list().empty());
}

TEST_F(JobsTest, a_start_that_cannot_be_saved_is_not_sent_even_after_a_restart) {
  const std::string job = start("web-*");
  {
    const test_state::Blocked full(folder_.path() / "state/jobs" / (job + ".json"));
    respond(fail(Errc::method_failed, "no shell"));
    EXPECT_EQ(jobs_->find(job)["stopped_by"], Value("write_failed"));
    EXPECT_EQ(jobs_->find(job)["nodes"][1]["outcome"], Value("not_run"));
    open();
  }
  jobs_->resume();
  settle();
  EXPECT_EQ(jobs_->find(job)["nodes"][1]["outcome"], Value("not_run"));
  EXPECT_FALSE(cluster_.remote.nodes().contains("web-2"));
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
  EXPECT_EQ(cluster_.remote.sent.back().path, "system/read_command");
}

TEST_F(JobsTest, steps_are_appended_only_when_no_rollback_is_left_and_no_crash_repeats_a_start) {
  ASSERT_TRUE(load_cluster_keys(*state_, random_));
  std::filesystem::remove(state_->path() / format_permit_file);
  for (int i = 0; i < 100; ++i) cluster_.rows.push_back({.id = "off-" + std::to_string(i), .status = "dead"});
  for (const bool is_allowed : {false, true}) {
    ASSERT_TRUE(!is_allowed || state_->write(format_permit_file, ""));
    begin(Value{{"select", Value{{"nodes", Value::array({"web-1", "web-2", "off-*"})}}}, {"batch", 1}});
    settle();
    const std::string job = response_.value()["job_id"].as_string(), file = "jobs/" + job + ".json";
    const std::string before(state_->read(file).value().reveal());
    respond(fail(Errc::method_failed, "no shell"));
    const std::string after(state_->read(file).value().reveal());
    EXPECT_EQ(after.starts_with(before), is_allowed);
    EXPECT_LT(after.size(), before.size() + 1000);
    EXPECT_EQ(json::parse(after).has_value(), !is_allowed) << "release 1.2.0 reads all of it or nothing";
    ASSERT_TRUE(state_->write(file, after + R"({"state":{"sta)"));
    ASSERT_TRUE(std::filesystem::remove(state_->path() / "jobs" / (job + ".0.rows")));
    open();
    EXPECT_EQ(jobs_->find(job)["nodes"][0]["status"], Value("failed"));
    EXPECT_EQ(jobs_->find(job)["nodes"][1]["status"], Value("running"));
  }
}

TEST_F(JobsTest, the_calls_of_jobs_do_not_use_up_the_limit_of_other_calls) {
  const auto by = std::make_shared<Caller>();
  by->role = Role::admin;
  by->job = "k7m2xq-node-1";
  for (std::size_t i = 0; i <= OutstandingCalls::max_calls; ++i) {
    CallRequest request;
    request.path = {"system", "follow_command"};
    request.target = "web-1";
    request.caller = by;
    peers_.call(std::move(request), "job", [](const Result<Value>&) {});
  }
  settle();
  EXPECT_GT(cluster_.remote.sent.size(), OutstandingCalls::max_calls);
  EXPECT_TRUE(cluster_.node.runner.outstanding().check_limit());
}

TEST_F(JobsTest, a_waiting_job_reads_the_machines_only_when_they_have_changed) {
  NodeRow& row = *std::ranges::find(cluster_.rows, "web-1", &NodeRow::id);
  const auto pass = [this] {
    executor_.advance(1s);
    jobs_->tick();
    settle();
  };
  row.status = "dead";
  begin(Value{{"select", Value{{"nodes", "web-1"}}}, {"wait_offline_ms", 3'600'000}});
  for (int i = 0; i < 5; ++i) pass();
  EXPECT_EQ(readings_, 1);
  EXPECT_TRUE(cluster_.remote.sent.empty());
  row.status = "alive";
  fleet_ = std::make_shared<const ClusterView>();
  pass();
  EXPECT_FALSE(cluster_.remote.sent.empty());
}

TEST_F(JobsTest, the_end_of_a_job_is_saved_once_the_disk_has_room) {
  const std::string job = start();
  {
    const test_state::Blocked full(folder_.path() / "state/jobs" / (job + ".json"));
    respond(fail(Errc::method_failed, "no shell"));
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
  cluster_.node.rpc.revocations().apply({1, [](const TokenOrigin& by) { return by.subject == "eve"; }});
  EXPECT_EQ(jobs_->find(job)["stopped_by"], Value());
  cluster_.node.rpc.revocations().apply({2, [](const TokenOrigin& by) { return by.subject == "ann"; }});
  settle();
  EXPECT_EQ(jobs_->find(job)["stopped_by"], Value("cancel"));
  EXPECT_EQ(std::ranges::count(cluster_.remote.sent, "system/stop_command", &FakeRemote::Sent::path), 1);
}

}  // namespace
}  // namespace p2p
