#include "jobs/saved/job.hpp"

#include <fstream>
#include <random>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "jobs/jobs_feature.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/running/job_progress.hpp"
#include "jobs/saved/job_text.hpp"

namespace p2p {
namespace {

JobRecord job_on(int nodes, Value options = Value::object()) {
  options.set("command", "uptime");
  JobRecord job;
  job.id = "k7m2xq-web-1";
  job.node_id = "web-1";
  job.spec = read_job_spec(options).value();
  for (int i = 1; i <= nodes; ++i) job.nodes.push_back({.id = "web-" + std::to_string(i)});
  return job;
}

void begin(JobRecord& job) {
  for (const std::size_t index : JobProgress(job).due()) job.nodes[index].status = JobNodeStatus::running;
}

std::string wrong(const Value& body) {
  const Result<JobSpec> request = read_job_spec(body);
  return request ? "accepted" : request.error().message();
}

TEST(JobKind, machines_get_the_credential_of_the_user) {
  JobRecord job = job_on(1);
  job.by.credential = TokenOrigin{"eve", "0123456789"};
  const JobKind& kind = kind_of(job.spec);
  EXPECT_EQ(kind.call_params(job, job.nodes[0])["credential"]["subject"], Value("eve"));
}

TEST(JobRequest, names_the_member_that_is_wrong) {
  EXPECT_EQ(wrong({{"command", "uptime"}, {"batch", "25%"}, {"timeout_ms", 36'000'000}}), "accepted");
  EXPECT_EQ(wrong(Value::object()), "command: expected exactly one of command, script and script_base64");
  EXPECT_EQ(wrong({{"command", "a"}, {"script", "b"}}),
            "command: expected exactly one of command, script and script_base64");
  EXPECT_EQ(wrong({{"command", "  "}}), "command: expected a non-empty string");
  EXPECT_EQ(wrong({{"command", "a"}, {"arguments", Value::array({"b"})}}),
            "arguments: only valid with a script");
  EXPECT_EQ(wrong({{"command", "a"}, {"working_dir", "tmp"}}),
            "working_dir: expected a path that starts with /");
  EXPECT_EQ(wrong({{"command", "a"}, {"batch", "many"}}), "batch: expected a number or \"25%\"");
  EXPECT_EQ(wrong({{"command", "a"}, {"comand", "b"}}), "unknown member comand");
}

TEST(Job, begins_everywhere_at_once_without_a_batch) {
  JobRecord job = job_on(100);
  EXPECT_EQ(JobProgress(job).due().size(), 100U);
}

TEST(Job, begins_on_the_next_node_when_one_of_the_batch_has_ended) {
  JobRecord job = job_on(4, {{"batch", "50%"}});
  begin(job);
  EXPECT_TRUE(JobProgress(job).due().empty());
  job.nodes[1].status = JobNodeStatus::done;
  EXPECT_EQ(JobProgress(job).due(), std::vector<std::size_t>{2});
}

TEST(Job, runs_the_nodes_of_first_alone_and_in_their_order) {
  JobRecord job = job_on(5, {{"first", Value::array({"web-4", "elsewhere", "web-1", "web-2"})}});
  job.nodes[0].absence = Absence::off;
  for (const std::size_t expected : {3U, 1U}) {
    EXPECT_EQ(JobProgress(job).due(), std::vector{expected});
    begin(job);
    EXPECT_TRUE(JobProgress(job).due().empty());
    job.nodes[expected].status = JobNodeStatus::done;
  }
  EXPECT_EQ(JobProgress(job).due(), (std::vector<std::size_t>{2, 4}));
  begin(job);
  job.nodes[0].absence = Absence::returned;
  EXPECT_TRUE(JobProgress(job).due().empty());
  job.nodes[2].status = job.nodes[4].status = JobNodeStatus::done;
  EXPECT_EQ(JobProgress(job).due(), std::vector<std::size_t>{0});
}

TEST(Job, skips_the_nodes_that_wait_when_more_have_failed_than_allowed) {
  JobRecord job = job_on(3, {{"batch", 1}, {"max_failures", 0}});
  begin(job);
  EXPECT_TRUE(JobProgress(job).apply_stop_rules().empty());
  job.nodes[0].status = JobNodeStatus::failed;
  EXPECT_EQ(JobProgress(job).apply_stop_rules(), (std::vector<std::size_t>{1, 2}));
  EXPECT_EQ(job.stopped_by, "max_failures");
  EXPECT_TRUE(JobProgress(job).is_over());
  job.end("now");
  const Value document = to_response(job.summary(true));
  EXPECT_EQ(document["status"], Value("failed"));
  EXPECT_EQ(document["failed_count"], Value(1));
  EXPECT_EQ(document["nodes"][2]["status"], Value("skipped"));
}

TEST(Job, machines_that_were_off_are_no_failures_and_no_part_of_a_percentage) {
  JobRecord job = job_on(8, {{"batch", "25%"}, {"max_failures", "25%"}});
  for (std::size_t i = 0; i < 5; ++i) {
    job.nodes[i].leave_out(JobNodeStatus::unreachable, "off");
    job.nodes[i].certainty = Certainty::was_off;
  }
  EXPECT_TRUE(JobProgress(job).apply_stop_rules().empty());
  EXPECT_EQ(JobProgress(job).due(), std::vector<std::size_t>{5});
  job.nodes[5].status = JobNodeStatus::failed;
  EXPECT_EQ(JobProgress(job).apply_stop_rules().size(), 2U) << "one of three is more than a quarter";
}

TEST(Job, is_interrupted_when_it_is_unknown_how_a_command_ended) {
  JobRecord job = job_on(2);
  job.nodes[0].status = JobNodeStatus::done;
  job.nodes[1].status = JobNodeStatus::failed;
  job.nodes[1].certainty = Certainty::unknown;
  job.end("now");
  EXPECT_EQ(job.status, JobStatus::interrupted);
}

TEST(Job, keeps_its_nodes_if_an_earlier_release_saved_it_with_an_empty_list) {
  JobRecord job = job_on(2, {{"batch", 1}});
  job.spec.select = Value{{"nodes", Value::array()}};
  const Result<JobRecord> read = JobRecord::from_saved(job.to_saved());
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(read->nodes.size(), 2U);
}

TEST(Job, is_the_same_after_it_was_saved) {
  JobRecord job = job_on(2, {{"batch", 1}, {"select", Value{{"nodes", Value::array({"web-*"})}}}});
  job.by.subject = "ann";
  job.by.role = Role::admin;
  job.by.scopes = {{"rpc:system/start_command"}};
  job.by.credential = TokenOrigin{"ann", "token", {}, 7, {"parent"}};
  begin(job);
  job.nodes[0].lines = 17;
  job.nodes[0].last_line = "up 3 days";
  const Result<JobRecord> read = JobRecord::from_saved(job.to_saved());
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(read->to_saved(), job.to_saved());
  EXPECT_EQ(read->nodes[0].lines, 17U);
  EXPECT_EQ(read->by.role, Role::admin);
  EXPECT_EQ(read->by.scopes.size(), 1U);
  job = *read;
  EXPECT_TRUE(JobProgress(job).due().empty()) << "the first node still runs";
}

TEST(Job, of_release_1_2_0_is_saved_again_with_every_member_and_no_new_one_in_its_request) {
  std::ifstream file(P2P_SAVED_JOBS);
  std::string kinds;
  for (std::string line; std::getline(file, line);) {
    const Value before = json::parse(line).value(),
                after = json::parse(json::dump(JobRecord::from_saved(before).value().to_saved())).value();
    for (const auto& [member, value] : before.as_object())
      EXPECT_TRUE(member == "protocol_level" || after[member] == value) << member << " in " << line;
    kinds += text_in(after["kind"]) + ' ';
  }
  EXPECT_EQ(kinds, "command command command reboot upgrade ");
}

Value saved_reboot(Value request) {
  JobRecord job = job_on(1);
  job.spec = read_job_spec(request.set("reboot", Value::object())).value();
  return job.to_saved();
}

std::string accepted_after_reading(Value saved, bool is_of_release_1_5_0) {
  if (is_of_release_1_5_0)
    std::erase_if(saved.make_object(), [](const Member& each) { return each.first.contains("accept"); });
  return JobRecord::from_saved(saved).value().spec.accept.text();
}

TEST(Job, keeps_its_acceptance_and_accepts_no_more_when_release_1_5_0_continues_it) {
  EXPECT_EQ(accepted_after_reading(saved_reboot(Value::object()), false), "");
  EXPECT_EQ(accepted_after_reading(saved_reboot(Value::object()), true), "");
  EXPECT_EQ(accepted_after_reading(saved_reboot({{"accept", "outage:db,cluster"}}), false),
            "cluster,outage:db");
  EXPECT_EQ(accepted_after_reading(saved_reboot({{"accept", "outage:db,cluster"}}), true), "cluster");
  EXPECT_EQ(accepted_after_reading(saved_reboot({{"accept", "outage"}}), true), "outage");
  const Value saved = saved_reboot({{"accept", "outage"}});
  EXPECT_EQ(saved["request"].find("accept"), nullptr) << "release 1.5.0 would ignore the job";
}

TEST(Job, its_index_its_text_and_its_changes_agree_with_the_record_after_any_steps) {
  for (unsigned seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    JobRecord job =
        job_on(12, {{"batch", "30%"}, {"max_failures", "60%"}, {"first", Value::array({"web-3"})}});
    job.nodes.back().goes_alone = true;
    JobProgress progress(job);
    JobText text(job);
    Value replayed = json::parse(text.whole(job.saved_state())).value();
    const auto read = [](const Value& saved) { return JobRecord::from_saved(saved).value().to_saved(); };
    for (job.log_end = 0; job.log_end < 60; ++job.log_end) {
      const std::size_t index = random() % job.nodes.size();
      job.nodes[index].status = static_cast<JobNodeStatus>(random() % 4);
      job.nodes[index].certainty = static_cast<Certainty>(random() % 5);
      job.nodes[index].absence = static_cast<Absence>(random() % 3);
      job.nodes[index].error = "a tab\t, and\na line";
      progress.update(index);
      text.update(index);
      JobRecord copy = job;
      const std::vector<std::size_t> skipped = progress.apply_stop_rules();
      ASSERT_EQ(skipped, JobProgress(copy).apply_stop_rules());
      ASSERT_EQ(progress.due(), JobProgress(copy).due());
      ASSERT_TRUE(
          std::cmp_equal(progress.ended_count(), std::ranges::count_if(job.nodes, &JobNode::has_ended)));
      for (const std::size_t each : skipped) text.update(each);
      if (random() % 5 == 0) text.shrink();
      if (random() % 2 == 0) continue;
      const std::string whole = text.whole(job.saved_state());
      ASSERT_TRUE(JobText::apply(json::parse(text.take_change()).value(), replayed));
      ASSERT_EQ(replayed, json::parse(whole).value());
      ASSERT_EQ(read(replayed), read(job.to_saved()));
      ASSERT_EQ(JobText::head_of(whole), job.saved_state());
    }
  }
}

TEST(JobEnd, its_audit_record_says_where_the_command_failed) {
  JobRecord job;
  job.id = "k7m2xq-web-1";
  job.by.subject = "alice";
  job.spec = *read_job_spec(Value{{"command", "uptime"}});
  job.nodes = {{.id = "web-1", .status = JobNodeStatus::done},
               {.id = "web-2", .status = JobNodeStatus::failed}};
  job.end("2026-12-24T17:42:44.000Z");
  const AuditRecord record = job_end_record(job);
  EXPECT_EQ(record.actor, "alice");
  EXPECT_EQ(record.outcome, "failed");
  EXPECT_EQ(record.params, (Value{{"nodes", 2}, {"ok", 1}, {"failed", Value::array({"web-2"})}}));
}

TEST(JobRecord, a_reboot_begins_a_batch_only_when_the_last_one_is_complete) {
  JobRecord job;
  job.spec = read_job_spec(Value{{"reboot", Value::object()}, {"batch", 2}}).value();
  job.nodes = {
      {.id = "a", .status = JobNodeStatus::done}, {.id = "b", .status = JobNodeStatus::running}, {.id = "c"}};
  EXPECT_TRUE(JobProgress(job).due().empty());
  job.nodes[1].status = JobNodeStatus::done;
  EXPECT_EQ(JobProgress(job).due(), std::vector<std::size_t>{2});
}

TEST(JobRecord, a_reboot_takes_the_jobs_own_machine_last_and_alone) {
  JobRecord job;
  job.node_id = "ctl";
  job.spec = read_job_spec(Value{{"reboot", Value::object()}, {"batch", 3}}).value();
  job.nodes = {{.id = "web-1"}, {.id = "ctl", .goes_alone = true}};
  EXPECT_EQ(JobProgress(job).due(), std::vector<std::size_t>{0});
  job.nodes[0].status = JobNodeStatus::running;
  EXPECT_TRUE(JobProgress(job).due().empty());
  job.nodes[0].status = JobNodeStatus::done;
  EXPECT_EQ(JobProgress(job).due(), std::vector<std::size_t>{1});
  job.nodes[0].status = JobNodeStatus::unreachable;
  EXPECT_EQ(JobProgress(job).apply_stop_rules(), std::vector<std::size_t>{1});
}

}  // namespace
}  // namespace p2p
