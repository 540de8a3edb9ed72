#include "jobs/planning/job_intake.hpp"

#include <random>

#include <gmock/gmock.h>

#include "bridge/bridge_harness_test.hpp"
#include "feature/feature.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "jobs/runbooks/runbook.hpp"
#include "jobs/running/job_failure.hpp"
#include "model/byte_rows.hpp"
#include "model/protocol_level.hpp"
#include "state/state_test_kit.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

class MemoryStore final : public ControlStore {
 public:
  [[nodiscard]] std::string_view group() const override { return name_of_group; }
  [[nodiscard]] bool has_majority() const override { return is_up; }
  [[nodiscard]] const StoredDocuments& documents() const override { return records_; }
  void replace(const std::string& name, std::optional<std::string> text, Confirmed done) override {
    records_.erase(name);
    if (text) records_[name] = {*text, ++revision_};
    done(true);
  }

  bool is_up = true;
  std::string name_of_group = "three";

 private:
  StoredDocuments records_;
  std::uint64_t revision_ = 0;
};

/// A coordinator with a disk of its own, and workers whose responses the test makes up.
struct TestKeeper {
  explicit TestKeeper(const std::string& id = "node-1", ControlStore* store = nullptr)
      : peers(loop, id,
              {.members = [] { return std::make_shared<const ClusterView>(); }, .rpc = &cluster.node.rpc}) {
    if (store != nullptr) leadership.use_store(*store);
    for (NodeRow& row : cluster.rows) row.metadata.protocol_level = 10;
    restart();
  }
  ~TestKeeper() {
    intake.reset();
    jobs.reset();
    cluster.node.runner.fail_all();
    loop.run_ready();
  }

  void restart() {
    intake.reset();
    jobs.emplace(Jobs::Parts{.loop = loop,
                             .peers = peers,
                             .state = *state,
                             .log = log,
                             .random = random,
                             .known_nodes = [this] { return cluster.rows; },
                             .leadership = &leadership,
                             .hubs = [] { return std::vector<std::string>{"web-1"}; },
                             .report_failure =
                                 [this](const JobRecord& job, bool) {
                                   if (reporting) reported.push_back(failure_of(job).text);
                                   return reporting;
                                 }},
                 peers.self(), "jobs");
    intake.emplace(
        JobIntake::Parts{*jobs,
                         peers,
                         leadership,
                         *state,
                         "keys",
                         [this](const AuditEvent&, const auto& done) { loop.post([done] { done({}); }); },
                         {},
                         {},
                         {},
                         [this](const JobSpec& request) { return runbook.expand(request); },
                         [this](const auto& done) { done(copies); }});
    jobs->resume();
  }
  void pass(std::chrono::seconds time = 1s) {
    for (; time > 0s; --time) {
      loop.advance(1s);
      jobs->tick();
      settle();
    }
  }
  void settle() {
    for (int i = 0; i < 6; ++i) {
      loop.run_ready();
      loop.run_pool();
    }
  }
  Result<Value> submit(JobSpec spec, const std::string& key = {}) {
    Result<Value> job;
    if (spec.select.is_null()) spec.select = selection_of({"web-1"});
    intake->submit(std::move(spec), {admin, key},
                   [&job](Result<Value> started) { job = std::move(started); });
    pass();
    return job;
  }
  void respond(Result<Value> result) {
    const auto& sent = cluster.remote.sent;
    const std::size_t last = sent.size() - 1;  // the first read is sent with the start
    const bool is_starting = sent[last].params.contains("await_start") && sent[last - 1].listener != nullptr;
    cluster.remote.respond(std::move(result), is_starting ? last - 1 : last);
    settle();
  }
  void succeed() {
    respond(Value{{"started", true}});
    respond(Value{{"ended", Value{{"status", "done"}}}});
  }
  void act_as(const std::string& subject) {
    const auto caller = std::make_shared<Caller>(*admin);
    caller->subject = subject;
    admin = caller;
  }
  void exit_with_3() {
    respond(Value{{"started", true}});
    respond(Value{{"ended", Value{{"status", "failed"}, {"return_code", 3}, {"error", "some output"}}}});
    pass();
  }
  /// Of the newest job.
  [[nodiscard]] Value row(std::size_t index = 0) const {
    return jobs->find(jobs->list().at(0).id)["nodes"][index];
  }

  Runbook runbook{.name = "trim", .job = Value{{"command", "fstrim -a"}}};
  Availability copies;
  Result<void> reporting;
  std::vector<std::string> reported;
  CallerPtr admin = service_caller("schedule", "cluster", Role::admin);
  test_state::TempFolder folder;
  Result<StateDir> state = StateDir::open(folder / "state");
  FakeCluster cluster;
  ManualExecutor& loop = cluster.node.executor;
  Peers peers;
  Leadership leadership{peers};
  CaptureLog log;
  SystemRandom random;
  std::optional<Jobs> jobs;
  std::optional<JobIntake> intake;
};

const JobSpec trim_disks{.work = CommandJob{.text = "fstrim -a"}, .select = selection_of({"web-1"})};
const JobSpec restart_shop{.work = UnitJob{"shop", "restart"}};

/// Submits the same key at every tick, on whichever coordinator it runs.
class NightlyTrim final : public Feature {
 public:
  NightlyTrim(JobIntake& jobs, std::set<std::string>& ids) : jobs_(jobs), ids_(ids) {}
  void tick() override {
    jobs_.submit(trim_disks, {service_caller("schedule", "cluster", Role::admin), "trim at 02:30"},
                 [this](const Result<Value>& job) {
                   ids_.insert(job ? text_in((*job)["job_id"]) : job.error().message());
                 });
  }

 private:
  JobIntake& jobs_;
  std::set<std::string>& ids_;
};

TEST(JobIntake, a_command_in_a_service_goes_to_the_machine_of_its_copy) {
  TestKeeper keeper;
  keeper.copies.services = {{.service = "shop", .copies = {{"web-2"}}}};
  keeper.cluster.rows[0].role = "coordinator";
  const JobSpec spec{.work = CommandJob{.text = "true", .service = "shop"}, .select = Value::object()};
  ASSERT_TRUE(keeper.submit(spec));
  EXPECT_EQ(keeper.row()["node_id"], Value("web-2"));
  EXPECT_THAT(keeper.cluster.remote.sent.at(0).params, testing::HasSubstr(R"("service":"shop")"));
  EXPECT_EQ(keeper.jobs->request_of(keeper.jobs->list().at(0).id)["in"], Value("shop"));
}

TEST(JobIntake, a_runbook_does_not_touch_the_empty_folder_of_a_copy_that_awaits_its_data) {
  TestKeeper keeper;
  keeper.copies.services = {
      {.service = "db", .copies = {{.node = "web-2", .awaits_data = true}}, .is_stateful = true}};
  const Value on_its_machine{{"nodes", Value::array({"web-2"})}};
  keeper.runbook.job = Value{{"command", "dump"}, {"in", "db"}};
  const Result<Value> chosen = keeper.submit({.select = Value::object(), .runbook = {.name = "trim"}});
  ASSERT_FALSE(chosen);
  EXPECT_THAT(chosen.error().message(), testing::HasSubstr("the data of db is missing on web-2"));

  keeper.runbook.job.set("select", on_its_machine);
  ASSERT_TRUE(keeper.submit({.select = Value::object(), .runbook = {.name = "trim"}}));
  EXPECT_THAT(text_in(keeper.row()["error"]), testing::HasSubstr("not run: the data of db is missing"));
  EXPECT_TRUE(keeper.cluster.remote.sent.empty());

  ASSERT_TRUE(
      keeper.submit({.work = CommandJob{.text = "tar x", .service = "db"}, .select = on_its_machine}));
  EXPECT_THAT(keeper.cluster.remote.sent.at(0).params, testing::HasSubstr("tar x"));
}

TEST(JobIntake, a_feature_that_submits_one_key_across_a_takeover_gets_one_job) {
  MemoryStore store;
  std::set<std::string> ids;
  for (const std::string id : {"first", "second"}) {
    TestKeeper keeper(id, &store);
    NightlyTrim feature(*keeper.intake, ids);
    for (int second = 0; second < 5; ++second) {
      feature.tick();
      feature.tick();
      keeper.pass();
    }
    ASSERT_EQ(keeper.jobs->list().size(), 1U);
    EXPECT_EQ(keeper.cluster.remote.sent.at(0).path,
              id == "first" ? "system/start_command" : "system/read_command");
  }
  EXPECT_THAT(ids, testing::ElementsAre(testing::EndsWith("-first")));
}

TEST(JobIntake, a_key_survives_a_restart_and_belongs_to_one_request) {
  TestKeeper keeper;
  const Value job = keeper.submit(trim_disks, "once").value();
  keeper.restart();
  EXPECT_EQ(keeper.submit(trim_disks, "once").value()["job_id"], job["job_id"]);
  EXPECT_EQ(keeper.submit(restart_shop, "once").error().code(), Errc::conflict);
}

TEST(JobIntake, of_two_retries_one_starts_although_its_audit_record_is_still_being_written) {
  TestKeeper keeper;
  const std::string id = text_in(keeper.submit(trim_disks).value()["job_id"]);
  keeper.respond(fail(Errc::method_failed, "no shell"));
  int started = 0;
  for (int i = 0; i < 2; ++i)
    keeper.intake->retry(id, {}, {keeper.admin}, [&](const Result<Value>& job) { started += job ? 1 : 0; });
  keeper.pass();
  EXPECT_EQ(started, 1);
  keeper.succeed();
  JobSpec by_old_client = trim_disks;
  by_old_client.retry_of = id;
  EXPECT_THAT(keeper.submit(by_old_client).error().message(),
              testing::HasSubstr("already succeeded on web-1"));
}

/// For web-1, which is off.
Result<Value> submit_waiting(TestKeeper& keeper, std::size_t script_bytes = 1) {
  keeper.cluster.rows[1].status = "dead";
  return keeper.submit(
      {.work = CommandJob{CommandJob::Form::script, std::string(script_bytes, 'x')}, .wait_offline = 24h});
}

TEST(WaitingJob, is_shared_before_it_is_acknowledged_or_as_soon_as_there_is_a_majority) {
  MemoryStore store;
  TestKeeper keeper("node-1", &store);
  EXPECT_EQ(submit_waiting(keeper).value()["shared"], Value(true));
  store.is_up = false;
  EXPECT_EQ(submit_waiting(keeper).value()["shared"], Value(false));
  keeper.restart();
  keeper.pass();
  EXPECT_EQ(store.documents().size(), 1U);
  store.is_up = true;
  keeper.pass(2s);
  EXPECT_EQ(store.documents().size(), 2U);
  EXPECT_EQ(keeper.row()["status"], Value("waiting"));
}

/// A shared job for web-1 and then web-2, whose coordinator has lost its majority while it starts the first.
struct CutOffJob : testing::Test {
  CutOffJob() {
    JobSpec spec = trim_disks;
    spec.select = selection_of({"web-1", "web-2"});
    spec.batch = Batch{1};
    spec.max_failures = Batch{0};
    id = text_in(keeper.submit(spec).value()["job_id"]);
    store.is_up = false;
  }
  std::string logged_rows() const {
    return std::string(keeper.state->read("jobs/" + id + ".0.rows").value().reveal());
  }
  void expect_no_outcome() {
    keeper.pass(2s);
    const Value job = keeper.jobs->find(id);
    EXPECT_EQ(job["status"], Value("running"));
    EXPECT_EQ(job["failed_count"], Value(0));
    for (const Value& row : job["nodes"].as_array()) EXPECT_EQ(row["outcome"], Value());
    EXPECT_EQ(keeper.jobs->list({}, "web-2").at(0).nodes.at(0).outcome, std::nullopt);
    EXPECT_FALSE(logged_rows().contains("not_run"));
    EXPECT_THAT(keeper.reported, testing::IsEmpty());
  }

  MemoryStore store;
  TestKeeper keeper{"node-1", &store};
  std::string id;
};

TEST_F(CutOffJob, reports_no_outcome_after_a_restart_for_a_machine_that_its_successor_then_starts) {
  keeper.restart();
  keeper.pass();
  keeper.respond(fail(Errc::not_found, "the start has not arrived"));
  ASSERT_EQ(keeper.jobs->record_of(id)->nodes[1].outcome(), "not_run");
  expect_no_outcome();
  store.is_up = true;
  TestKeeper successor("node-2", &store);
  successor.pass(4s);
  successor.respond(Value{{"ended", Value{{"status", "done"}}}});
  EXPECT_THAT(successor.cluster.remote.nodes(), testing::HasSubstr("web-2"));
  keeper.pass(3s);
  EXPECT_FALSE(keeper.jobs->has(id));
  EXPECT_THAT(keeper.reported, testing::IsEmpty());
}

TEST_F(CutOffJob, reports_not_run_when_a_majority_knows_it) {
  keeper.respond(fail(Errc::forbidden, "no"));
  expect_no_outcome();
  keeper.restart();
  expect_no_outcome();
  store.is_up = true;
  keeper.pass(2s);
  EXPECT_EQ(keeper.jobs->find(id)["status"], Value("failed"));
  EXPECT_EQ(keeper.row()["outcome"], Value("not_run"));
  EXPECT_TRUE(logged_rows().contains("not_run"));
}

TEST_F(CutOffJob, reports_unknown_when_the_store_is_lost) {
  keeper.respond(fail(Errc::forbidden, "no"));
  store.name_of_group = "recovered";
  keeper.pass(2s);
  EXPECT_EQ(keeper.jobs->find(id)["unknown_count"], Value(2));
  EXPECT_FALSE(logged_rows().contains("not_run"));
}

TEST(SharedJob, stores_and_reports_a_refused_start_while_other_machines_run) {
  MemoryStore store;
  TestKeeper keeper("node-1", &store);
  JobSpec spec = trim_disks;
  spec.select = selection_of({"web-1", "web-2"});
  const std::string id = text_in(keeper.submit(spec).value()["job_id"]);
  keeper.respond(fail(Errc::forbidden, "no"));
  EXPECT_EQ(keeper.jobs->find(id)["nodes"][1]["outcome"], Value("not_run"));
  EXPECT_EQ(keeper.jobs->shared_summaries().at(0).nodes.at(1).outcome, "not_run");
}

TEST(JobRetry, warns_that_a_restored_job_may_have_succeeded_since) {
  TestKeeper keeper;
  JobSpec spec{.work = CommandJob{.text = "false"}};
  spec.retry_of = text_in(keeper.submit(spec).value()["job_id"]);
  keeper.respond(fail(Errc::forbidden, "no"));
  spec.is_dry_run = true;
  EXPECT_EQ(keeper.submit(spec).value()["warnings"].size(), 0U);
  ASSERT_TRUE(keeper.state->write("jobs/origin", "another disk"));
  keeper.restart();
  EXPECT_TRUE(text_in(keeper.submit(spec).value()["warnings"][0]).contains("backup"));
}

TEST(WaitingJob, is_refused_before_it_overfills_the_store_which_keeps_room_for_an_urgent_job) {
  MemoryStore store;
  store.replace("other", std::string((std::size_t{32} << 20) - 50'000, ' '), [](bool) {});
  TestKeeper keeper("node-1", &store);
  EXPECT_TRUE(submit_waiting(keeper, 40'000));
  EXPECT_EQ(submit_waiting(keeper, 40'000).error().code(), Errc::overloaded);
  EXPECT_TRUE(keeper.submit({.work = CommandJob{.text = std::string(40'000, 'x')}}));
}

TEST(WaitingJob, starts_nothing_while_the_disk_is_full_and_continues_afterwards) {
  for (const bool restarts : {false, true}) {
    TestKeeper keeper;
    const std::string id = text_in(submit_waiting(keeper).value()["job_id"]);
    {
      const test_state::Blocked full(keeper.folder.path() / "state/jobs" / (id + ".json"));
      keeper.cluster.rows[1].status = "alive";
      keeper.pass(10s);
      EXPECT_EQ(keeper.cluster.remote.nodes(), "");
    }
    if (restarts) keeper.restart();
    keeper.pass(4s);
    EXPECT_EQ(keeper.cluster.remote.nodes(), "web-1 ");
  }
}

TEST(JobOutput, of_an_earlier_coordinator_fills_each_gap_once_in_any_order) {
  const std::string text = "abcdefghijklmnopqrstuvwxyz";
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    JobNode node{.id = "web-1", .output_bytes = 20, .gaps = {{0, 5}, {15, 20}}};
    std::string rows, recovered;
    for (int i = 0; i < 6; ++i) {
      const std::size_t at = random() % text.size();
      add_recovered_rows(Value{{"offset", at}}, text.substr(at, 1 + random() % 9), node, rows);
    }
    add_recovered_rows(Value{{"offset", 0}}, text, node, rows);
    for (std::string_view rest = rows; const auto row = first_byte_row(rest); rest.remove_prefix(row->size()))
      recovered += row->bytes;
    std::ranges::sort(recovered);
    EXPECT_EQ(recovered, "abcdepqrstuvwxyz") << seed;
    EXPECT_FALSE(node.lacks_output());
  }
}

TEST(JobQueue, a_busy_machine_gets_the_job_later_also_after_a_restart) {
  TestKeeper keeper;
  ASSERT_TRUE(keeper.submit(trim_disks));
  keeper.respond(fail(Errc::overloaded, "no place"));
  EXPECT_EQ(keeper.row()["waits_for"], Value("the machine is busy (no place)"));
  keeper.restart();
  keeper.pass();
  keeper.succeed();
  EXPECT_EQ(keeper.row()["outcome"], Value("ok"));
}

TEST(UnitKind, a_lost_response_is_unknown_and_the_call_is_never_repeated) {
  const std::function<void(TestKeeper&)> losses[] = {
      [](TestKeeper& keeper) {
        keeper.respond(fail(Errc::node_unreachable, "broke", Value{{"sent", true}}));
      },
      [](TestKeeper& keeper) { keeper.restart(); },
      [](TestKeeper& keeper) { keeper.respond(Value{{"return_code", -1}}); },
      [](TestKeeper& keeper) { (void)keeper.jobs->cancel(keeper.jobs->list()[0].id); }};
  for (const auto& lose : losses) {
    TestKeeper keeper;
    ASSERT_TRUE(keeper.submit(restart_shop));
    lose(keeper);
    keeper.pass(10s);
    EXPECT_EQ(keeper.row()["outcome"], Value("unknown"));
    EXPECT_EQ(keeper.cluster.remote.sent.size(), 1U);
  }
}

TEST(UnitKind, has_limits_of_its_own_and_the_latest_upgrade_outlasts_all_limits) {
  TestKeeper keeper;
  const auto run = [&](const JobSpec& spec, std::size_t times = 1) {
    std::string id;
    for (; times > 0; --times) {
      id = text_in(keeper.submit(spec).value()["job_id"]);
      keeper.respond(fail(Errc::forbidden, "no"));
    }
    return id;
  };
  const std::string upgrade =
      run({.work = UpgradeJob{.packages = {std::string(64, 'a')}, .is_prepared = true}});
  const std::string command = run(trim_disks), unit = run(restart_shop);
  run(trim_disks, Jobs::max_kept);
  EXPECT_TRUE(keeper.jobs->has(upgrade) && keeper.jobs->has(unit) && !keeper.jobs->has(command));
  for (std::size_t i = 0; i < Jobs::max_running; ++i) ASSERT_TRUE(keeper.submit(trim_disks));
  EXPECT_FALSE(keeper.submit(trim_disks));
  EXPECT_TRUE(keeper.submit(restart_shop));
}

TEST(UnitKind, an_attached_job_starts_no_further_machine_without_its_client) {
  TestKeeper keeper;
  ASSERT_TRUE(keeper.submit({.work = restart_shop.work,
                             .select = selection_of({"web-1", "web-2"}),
                             .batch = Batch{1},
                             .is_attached = true}));
  keeper.respond(Value{{"success", true}});
  keeper.pass(12s);
  EXPECT_EQ(keeper.jobs->list()[0].stopped_by, "client");
  EXPECT_EQ(keeper.row(1)["outcome"], Value("not_run"));
  EXPECT_EQ(keeper.cluster.remote.nodes(), "web-1 ");
}

TEST(RestartRule, a_hub_has_finished_when_its_tunnels_are_back_and_fails_if_they_stay_away) {
  for (const bool returns : {true, false}) {
    TestKeeper keeper;
    NodeRow& behind = keeper.cluster.rows[2];
    behind.dials_out = true;
    behind.via = {"web-1"};
    ASSERT_TRUE(keeper.submit({.work = RebootJob()}));
    behind.via.clear();
    keeper.succeed();
    keeper.pass(30s);
    EXPECT_EQ(keeper.row()["status"], Value("running"));
    if (returns) behind.via = {"web-1"};
    keeper.pass(returns ? 2s : time_to_reconnect);
    EXPECT_EQ(keeper.row()["outcome"], Value(returns ? "ok" : "failed"));
    if (returns) continue;
    ASSERT_TRUE(keeper.submit({.work = RebootJob(), .retry_of = keeper.jobs->list().at(0).id}));
    keeper.succeed();
    keeper.pass(time_to_reconnect + 2s);
    EXPECT_EQ(keeper.row()["outcome"], Value("failed"));
  }
}  // namespace

TEST(JobIntake, a_failure_is_reported_once_it_can_be_saved_also_after_a_restart) {
  TestKeeper keeper;
  keeper.act_as("root");
  ASSERT_TRUE(keeper.submit(trim_disks));
  keeper.succeed();
  keeper.reporting = fail(Errc::unavailable, "the disk is full");
  const std::string id = text_in(keeper.submit(trim_disks).value()["job_id"]);
  keeper.exit_with_3();
  keeper.reporting = {};
  for (int starts = 0; starts < 2; ++starts) {
    keeper.restart();
    keeper.pass(2s);
    EXPECT_THAT(
        keeper.reported,
        testing::ElementsAre("job " + id + " (command, by root) on 1 of 1 machine; web-1: exit status 3"));
  }
  Value of_earlier_release = keeper.jobs->record_of(id)->to_saved().set("owes_report", nullptr);
  EXPECT_FALSE(has_unreported_failure(JobRecord::from_saved(of_earlier_release).value()));
  EXPECT_TRUE(JobRecord::from_saved(of_earlier_release.set("ended_at", nullptr)).value().owes_report);
}

TEST(JobIntake, a_failure_is_reported_once_while_the_job_waits_for_a_machine_that_is_off) {
  TestKeeper keeper;
  keeper.cluster.rows.push_back(FakeCluster::row("laptop", "dead"));
  JobSpec spec = trim_disks;
  spec.select = selection_of({"web-1", "laptop"});
  spec.wait_offline = 1min;
  ASSERT_TRUE(keeper.submit(spec));
  keeper.respond(Value());  // to the probe
  keeper.exit_with_3();
  keeper.restart();
  keeper.pass(2s);
  EXPECT_THAT(
      keeper.reported,
      testing::ElementsAre(testing::HasSubstr("1 of 2 machines; web-1: exit status 3; it still waits")));
  keeper.pass(90s);
  EXPECT_THAT(keeper.reported, testing::ElementsAre(testing::_, testing::HasSubstr("laptop: unreachable")));
}

TEST(JobIntake, a_report_has_the_cause_and_all_failed_machines) {
  JobRecord job;
  job.spec = restart_shop;
  job.nodes.resize(300);
  for (JobNode& node : job.nodes) {
    node.status = JobNodeStatus::failed;
    node.return_code = 5;
  }
  const FailedWork work = failure_of(job);
  EXPECT_EQ(work.details["nodes"].size(), 300U);
  EXPECT_THAT(work.text, testing::HasSubstr("no such unit"));
}

TEST(JobIntake, each_schedule_has_its_own_history_and_the_job_of_a_notification_is_not_reported) {
  TestKeeper keeper;
  std::vector<std::string> subjects{"root", "schedule:monthly", "notify:mail"};
  subjects.resize(Jobs::max_kept_per_schedule + 6, "schedule:trim");
  for (const std::string& subject : subjects) {
    keeper.act_as(subject);
    ASSERT_TRUE(keeper.submit({.runbook = {"trim"}}));
    keeper.exit_with_3();
  }
  keeper.restart();
  keeper.pass();
  const JobSummaries kept = keeper.jobs->list();
  EXPECT_EQ(kept.size(), Jobs::max_kept_per_schedule + 3);
  EXPECT_EQ(kept.back().by, "root");
  EXPECT_EQ(keeper.reported.size(), subjects.size() - 1);
}

TEST(JobIntake, a_machine_is_in_maintenance_only_during_its_reboot) {
  TestKeeper keeper;
  JobSpec reboot{.work = RebootJob()};
  reboot.accept.add(Risk::Kind::cluster);
  ASSERT_TRUE(keeper.submit(reboot));
  EXPECT_THAT(keeper.jobs->machines_in_maintenance(), testing::ElementsAre("web-1"));
  keeper.succeed();
  ASSERT_TRUE(keeper.submit(trim_disks));
  EXPECT_THAT(keeper.jobs->machines_in_maintenance(), testing::IsEmpty());
}

}  // namespace
}  // namespace p2p
