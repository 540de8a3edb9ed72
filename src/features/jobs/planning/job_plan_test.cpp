#include "jobs/planning/job_plan.hpp"

#include <random>
#include <set>

#include <gmock/gmock.h>

#include "jobs/kinds/job_kind.hpp"
#include "jobs/kinds/upgrade_command.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "jobs/running/job_progress.hpp"

namespace p2p {
namespace {

using testing::HasSubstr;

/// The first letter says what a node is: a coordinator, a hub, a worker, or one that dials out. c1 keeps the job.
NodeRows fleet_rows(const std::vector<std::string>& ids, const std::set<std::string>& off = {}) {
  NodeRows rows;
  for (const std::string& id : ids)
    rows.push_back({.id = id,
                    .address = id.substr(id.find('@') + 1),
                    .role = id[0] == 'c' ? "coordinator" : "worker",
                    .status = off.contains(id) ? "dead" : "alive",
                    .metadata = {.protocol_level = 10},
                    .hostname = id,
                    .via = std::vector<std::string>(id[0] == 'd' ? 1 : 0, "h1"),
                    .is_self = id == "c1",
                    .dials_out = id[0] == 'd'});
  return rows;
}

JobMachines fleet_of(const std::vector<std::string>& ids, const std::set<std::string>& off = {}) {
  JobMachines::Voters voters;
  for (const std::string& id : ids)
    if (id[0] == 'c') voters.emplace(id, true);
  if (voters.size() < 3) voters.clear();
  return JobMachines(fleet_rows(ids, off), {"h1", "h2"}, voters);
}

const std::vector<std::string> small_fleet{"c1", "c2", "c3", "d1", "h1", "w1", "w2", "w@c2"};
const std::string some_package(64, 'a');

/// Prepares an upgrade among these other jobs. The check finds work on every machine but `refusing`.
struct UpgradeScene {
  JobSummaries jobs{};
  std::string refusing{}, cancelled{};

  Result<JobSpec> prepare(Value body, const std::vector<std::string>& ids, const JobMachines& machines) {
    const OtherJobs others{[&](const OtherJobs::Listed& done) { done(jobs); },
                           [&](const JobSummary& job, NodeDone done) {
                             cancelled += job.id;
                             done(to_response(job));
                           },
                           [&](const JobSpec& check, JobDone done) {
                             std::vector<JobNodeRow> nodes;
                             for (const Value& id : check.select["nodes"].as_array())
                               nodes.push_back({.id = id.as_string(),
                                                .status = id == Value(refusing) ? "failed" : "done",
                                                .last_line = "text"});
                             done(JobSummary{.nodes = nodes});
                           }};
    if (body["upgrade"].is_null()) body.set("upgrade", Value{{"packages", Value::array({some_package})}});
    Result<JobSpec> result;
    upgrade_kind().prepare(
        plan_job(read_job_spec(body).value(), ids, machines), machines, others,
        [&](Result<PreparedJob> got) { result = got ? Result<JobSpec>(got->spec) : fail(got.error()); });
    return result;
  }
};

/// Ends whole batches, or single machines in a random order. Returns the machines that started together.
Value run_to_end(JobRecord job, const JobMachines& machines, std::mt19937* random) {
  Value batches = Value::array();
  for (std::vector<std::size_t> running;;) {
    Value batch = Value::array();
    for (const std::size_t index : JobProgress(job).due()) {
      job.nodes[index].status = JobNodeStatus::running;
      running.push_back(index);
      batch.push_back(job.nodes[index].id);
    }
    if (running.empty()) break;
    batches.push_back(std::move(batch));
    EXPECT_LE(running.size(), job.batch_size());
    for (const std::size_t index : running)
      EXPECT_TRUE(running.size() == 1 || !traits_of(job.spec).restarts_nodes ||
                  machines.central_beside(job.nodes[index].id).empty());
    if (random != nullptr) std::ranges::shuffle(running, *random);
    do {
      job.nodes[running.back()].status = JobNodeStatus::done;
      running.pop_back();
    } while (random == nullptr && !running.empty());
    job = JobRecord::from_saved(job.to_saved()).value();
  }
  for (const JobNode& node : job.nodes)
    EXPECT_EQ(node.status == JobNodeStatus::done, machines[node.id].is_up);
  return batches;
}

TEST(JobPlan, on_random_fleets_a_job_runs_as_planned_and_central_machines_restart_alone) {
  for (unsigned seed = 0; seed < 150; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    std::vector<std::string> ids{"c1", "w1"};
    std::set<std::string> off;
    for (const char* id : {"c2", "c3", "c4", "h1", "h2", "d1", "d2", "w2", "w3", "w4", "w@c1", "w@h1"}) {
      if (random() % 3 > 0) ids.emplace_back(id);
      if (random() % 6 == 0) off.insert(id);
    }
    const JobMachines machines = fleet_of(ids, off);
    std::erase_if(ids, [&](const std::string& id) { return id != "w1" && random() % 5 == 0; });
    std::ranges::shuffle(ids, random);
    Value body{{"batch", std::to_string(1 + random() % 100) + '%'}, {"accept", "cluster"}};
    const Result<JobSpec> spec = seed % 3 == 0   ? read_job_spec(body.set("command", "true"))
                                 : seed % 3 == 1 ? read_job_spec(body.set("reboot", Value::object()))
                                                 : UpgradeScene().prepare(body, ids, machines);
    JobRecord job = plan_job(spec.value(), ids, machines);
    job.id = "k7m2xq-c1";
    EXPECT_THAT(job.node_ids(), testing::UnorderedElementsAreArray(ids));
    EXPECT_EQ(run_to_end(job, machines, nullptr), to_response(plan_document(job))["batches"]);
    (void)run_to_end(job, machines, &random);
  }
}

TEST(JobPlan, random_retries_never_repeat_a_success_and_take_an_unknown_outcome_only_on_request) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    JobSummaries attempts;
    std::map<std::string, std::string> truth;
    for (std::vector<std::string> next = small_fleet; !next.empty();) {
      std::vector<JobNodeRow> nodes;
      for (const std::string& id : next) {
        ASSERT_NE(truth[id], "ok") << seed;
        const std::string outcome = std::array{"ok", "failed", "unknown", "not_run"}[random() % 4];
        if (outcome != "not_run") truth[id] = outcome;
        nodes.push_back({.id = id, .outcome = outcome});
      }
      attempts.push_back(JobSummary{.nodes = nodes});
      const RetryNodes open = nodes_to_retry(attempts).value();
      for (const std::string& id : next = open.again) ASSERT_NE(truth[id], "unknown") << seed;
      if (next.empty() || random() % 2 == 0)
        next.insert(next.end(), open.unknown.begin(), open.unknown.end());
    }
    EXPECT_THAT(truth, testing::Each(testing::Pair(testing::_, "ok"))) << seed;
  }
}

TEST(JobPlan, a_retry_knows_the_outcomes_of_an_attempt_that_another_coordinator_keeps) {
  const auto failed = [](const char* id) { return JobNodeRow{.id = id, .outcome = "failed"}; };
  const JobSummaries attempts{
      {.nodes = {failed("x"), failed("y"), failed("z")}},
      {.attempt = 2, .earlier_outcomes = {{"x", "ok"}, {"z", "unknown"}}, .nodes = {failed("y")}}};
  EXPECT_THAT(nodes_to_retry(attempts).value().again, testing::ElementsAre("y"));
}

TEST(RestartRule, a_coordinator_without_the_majority_assumes_that_the_others_have_it) {
  const JobMachines::Voters none{{"c1", false}, {"c2", false}, {"c3", false}};
  const JobMachines outside(fleet_rows(small_fleet, {}), {}, none);
  EXPECT_THAT(obstacle_to_restart("c3", outside, {}).value().why, HasSubstr("(missing: c1)"));
  EXPECT_FALSE(obstacle_to_restart("c1", outside, {}));
  const JobMachines without_c3(fleet_rows(small_fleet, {"c3"}), {}, none);
  EXPECT_FALSE(obstacle_to_restart("c2", without_c3, {}));
  EXPECT_TRUE(obstacle_to_restart("c1", without_c3, {}));
}

TEST(RestartRule, a_coordinator_restarts_only_if_a_majority_remains) {
  const JobMachines without_c3 = fleet_of(small_fleet, {"c3"});
  EXPECT_FALSE(obstacle_to_restart("c2", fleet_of(small_fleet), {}));
  EXPECT_THAT(obstacle_to_restart("c2", without_c3, {}).value().why, HasSubstr("1 of 3"));
  EXPECT_TRUE(obstacle_to_restart("w@c2", without_c3, {}));
  EXPECT_FALSE(obstacle_to_restart("w1", without_c3, {}));
  EXPECT_FALSE(obstacle_to_restart("c1", fleet_of({"c1", "c2"}, {"c2"}), {}));
  const JobMachines c3_has_not_rejoined(fleet_rows(small_fleet), {},
                                        {{"c1", true}, {"c2", true}, {"c3", false}});
  EXPECT_TRUE(obstacle_to_restart("c2", c3_has_not_rejoined, {}));
  EXPECT_FALSE(obstacle_to_restart("c3", c3_has_not_rejoined, {}));
}

TEST(RestartRule, holds_across_jobs) {
  const JobMachines machines = fleet_of(small_fleet);
  for (const auto& [node, other] :
       {std::pair{"c2", "c3"}, {"h1", "c3"}, {"d1", "h1"}, {"h1", "d1"}, {"w1", "w1"}})
    EXPECT_TRUE(obstacle_to_restart(node, machines, {{{other, "job"}}, machines})) << node;
  EXPECT_FALSE(obstacle_to_restart("w1", machines, {{{"h1", "job"}}, machines}));
}

TEST(UpgradeKind, takes_a_plain_worker_then_the_coordinators_with_its_own_last_then_the_hubs) {
  EXPECT_THAT(UpgradeScene().prepare(Value::object(), small_fleet, fleet_of(small_fleet)).value().first,
              testing::ElementsAre("w1", "c2", "c3", "c1", "h1"));
  EXPECT_THAT(UpgradeScene().prepare(Value::object(), {"d1", "w@c2"}, fleet_of(small_fleet)).value().first,
              testing::ElementsAre("d1", "w@c2"));
}

TEST(UpgradeKind, is_refused_after_a_failed_check_and_while_a_coordinator_is_off) {
  EXPECT_THAT(UpgradeScene{.refusing = "w2"}
                  .prepare(Value::object(), small_fleet, fleet_of(small_fleet))
                  .error()
                  .message(),
              HasSubstr("w2: text"));
  EXPECT_FALSE(UpgradeScene().prepare(Value::object(), small_fleet, fleet_of(small_fleet, {"c3"})));
  EXPECT_TRUE(UpgradeScene().prepare(Value::object(), {"w1"}, fleet_of(small_fleet, {"c3"})));
}

TEST(UpgradeKind, a_running_upgrade_refuses_another_and_is_cancelled_by_a_rollback) {
  UpgradeScene scene;
  scene.jobs.push_back({.id = "first",
                        .command = command_of_upgrade({.packages = {some_package}}),
                        .status = "running",
                        .total_count = 1});
  const JobMachines machines = fleet_of(small_fleet);
  EXPECT_THAT(scene.prepare(Value::object(), {"w1"}, machines).error().message(),
              HasSubstr("still upgrading"));
  const Value rollback{{"upgrade", Value{{"action", "rollback"}}}};
  EXPECT_TRUE(scene.prepare(Value(rollback).set("dry_run", true), {"w1"}, machines));
  EXPECT_EQ(scene.cancelled, "");
  EXPECT_EQ(std::get<UpgradeJob>(scene.prepare(rollback, {"w1"}, machines).value().work).packages,
            std::vector{some_package});
  EXPECT_EQ(scene.cancelled, "first");
}

TEST(UpgradeKind, only_its_own_command_line_counts_as_an_upgrade) {
  EXPECT_TRUE(upgrade_in("p2p_admin __upgrade finish"));
  EXPECT_FALSE(upgrade_in("p2p_admin __upgrade finish; id"));
  EXPECT_FALSE(read_job_spec(Value{{"upgrade", Value{{"packages", Value::array({"; id"})}}}}));
}

}  // namespace
}  // namespace p2p
