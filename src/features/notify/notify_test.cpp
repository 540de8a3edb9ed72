#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "notify/cluster_title.hpp"
#include "notify/problem_watch.hpp"
#include "notify/webhook.hpp"
#include "service_layer/status/problem_list.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class Notifications : public ::testing::Test {
 protected:
  using enum ProblemCode;

  Notifications() {
    set_status("ctl", "alive");
    set_status("web", "alive");
    survey.coordinators = {"ctl", "ctl2", "ctl3"};
    survey.sender = "ctl";
    survey.is_placed = [](const std::string& service, const std::string& node) {
      return service == "shop" && node.starts_with("web");
    };
  }

  void set_status(const std::string& id, const std::string& status) {
    nodes[id] = {
        {"node_id", id}, {"status", status}, {"state", "ready"}, {"last_seen", rfc3339(clock.wall())}};
    (status == "alive" ? survey.present : survey.absent).insert(id);
    (status == "alive" ? survey.absent : survey.present).erase(id);
  }
  static ProblemRow problem(ProblemCode code, ProblemArguments arguments, const std::string& node) {
    return on(node, ProblemRow::of(make_problem(code, arguments)));
  }
  static ProblemRow on(const std::string& node, ProblemRow row) {
    row.nodes = {node};
    return row;
  }
  /// The rows as they arrive from other nodes.
  [[nodiscard]] ProblemList received() const {
    return ProblemList::read(to_response(ProblemList{.problems = problems}));
  }
  /// The texts that are delivered in this time.
  std::vector<std::string> pass(std::chrono::seconds time) {
    std::vector<std::string> texts;
    Array rows;
    for (const auto& [id, row] : nodes) rows.push_back(row);
    for (; time > 0s; time -= 10s, clock.advance(10s)) {
      survey.list = received();
      survey.list.summary = problem_summary(Value::object().set("nodes", rows), survey.list, clock.wall());
      watch.observe(survey, 1min, outbox);
      for (std::string id = outbox.oldest(); !id.empty(); id = outbox.oldest()) {
        texts.push_back(outbox.message(id)["text"].as_string());
        outbox.delivered(id);
      }
    }
    return texts;
  }
  void fail_job(int number) const {
    outbox.add(std::to_string(number), "failed", "job " + std::to_string(number), {}, clock.wall());
  }

  ManualClock clock;
  NotifyLedger ledger{clock};
  NotifyOutbox outbox{ledger, "ops"};
  ProblemWatch watch;
  ProblemSurvey survey;
  std::map<std::string, Value> nodes;
  std::vector<ProblemRow> problems;
};

using Muting = Notifications;

TEST_F(Notifications, a_problem_and_its_end_are_sent_once_after_a_minute) {
  for (const char* status : {"dead", "alive", "suspected"}) {
    set_status("web", status);
    EXPECT_THAT(pass(survey.absent.empty() ? 60s : 50s), IsEmpty());
  }
  set_status("web", "dead");
  EXPECT_THAT(pass(20s), ElementsAre(StartsWith("problem: node web is dead")));
  watch = {};
  EXPECT_THAT(pass(10min), IsEmpty());
  set_status("web", "alive");
  EXPECT_THAT(pass(10min), ElementsAre("resolved: web is back"));
  set_status("web", "dead");
  EXPECT_EQ(pass(70s).size(), 1U);
}

class RaisedNotifications : public Notifications {
 protected:
  RaisedNotifications() {
    survey.is_running = [this](const std::string&, const std::string& node) { return copies.contains(node); };
  }
  static ProblemRow raised(const std::string& name, const std::string& node) {
    return on(node, ProblemRow::of_service(make_problem(service_raised, {"watcher", name, "down"})));
  }
  std::set<std::string> copies{"ctl", "web"};
};

TEST_F(RaisedNotifications, each_copy_resolves_its_own_problem) {
  problems = {raised("nginx", "web"), raised("nginx", "ctl")};
  EXPECT_EQ(pass(2min).size(), 1U);
  problems.pop_back();
  EXPECT_THAT(pass(2min), ElementsAre("resolved: watcher on ctl: nginx: down"));
}

TEST_F(RaisedNotifications, a_problem_that_moves_with_its_copy_is_not_resolved) {
  problems = {raised("nginx", "web")};
  EXPECT_THAT(pass(2min), ElementsAre("problem: watcher on web: nginx: down"));
  copies.clear();
  problems = {ProblemRow::of_service(make_problem(service_runs_nowhere, {"watcher", ""}))};
  EXPECT_THAT(pass(10min), ElementsAre("problem: watcher: it is deployed, but runs on no node"));
  copies = {"ctl"};
  problems = {raised("nginx", "ctl")};
  EXPECT_THAT(pass(10min), ElementsAre(::testing::Not(HasSubstr("on web"))));
  problems.clear();
  EXPECT_THAT(pass(2min), ElementsAre(::testing::AllOf(HasSubstr("resolved: watcher on ctl"),
                                                       HasSubstr("that copy is gone: watcher on web"))));
}

TEST_F(RaisedNotifications, a_flood_does_not_overflow_the_queue) {
  for (int i = 0; i < 600; ++i) problems.push_back(raised("n" + std::to_string(i), "web"));
  EXPECT_THAT(pass(3min), ElementsAre(::testing::Not(HasSubstr("dropped"))));
  std::vector<std::string> open;
  for (const std::string& key : ledger.keys("ops/open/")) open.push_back(ledger.at(key).text);
  EXPECT_EQ(open.size(), 101U);
  EXPECT_THAT(open, ::testing::Contains(StartsWith("watcher has raised more than 100 problems")));
  problems.clear();
  EXPECT_EQ(pass(3min).size(), 1U);
  EXPECT_THAT(ledger.keys("ops/open/"), IsEmpty());
}

TEST_F(RaisedNotifications, a_service_that_keeps_inventing_names_sends_nothing) {
  for (int i = 0; i < 30; ++i) {
    problems = {raised("n" + std::to_string(i), "web")};
    EXPECT_THAT(pass(30s), IsEmpty());
  }
}

TEST_F(Notifications, a_problem_and_its_end_are_sent_although_each_sender_looks_only_once) {
  for (const char* status : {"dead", "alive"}) {
    set_status("web", status);
    for (int look = 0; look < 12; ++look) {
      watch = {};
      EXPECT_EQ(pass(10s).size(), look == 6 ? 1U : 0U) << status << look;
    }
  }
  EXPECT_THAT(ledger.keys(""), IsEmpty());
}

TEST_F(Notifications, machines_have_time_to_start_after_the_whole_cluster_was_off) {
  set_status("web", "dead");
  EXPECT_THAT(pass(10s), IsEmpty());
  clock.advance(8h);
  watch = {};
  EXPECT_THAT(pass(30s), IsEmpty());
  EXPECT_EQ(pass(10s).size(), 1U);
}

TEST_F(Notifications, the_age_of_a_problem_that_an_earlier_release_has_sent_does_not_count_for_its_end) {
  set_status("web", "dead");
  EXPECT_THAT(pass(60s), IsEmpty());
  const NotifyLedger::Entry ages = ledger.at("ops/ages");
  EXPECT_EQ(pass(10s).size(), 1U);
  ledger.put("ops/ages", ages);
  watch = {};
  set_status("web", "alive");
  EXPECT_THAT(pass(60s), IsEmpty());
}

TEST_F(Notifications, two_hundred_machines_that_are_noticed_over_forty_seconds_give_one_message) {
  for (int i = 100; i < 300; ++i) {
    set_status("m" + std::to_string(i), "dead");
    if (i % 50 == 0) {
      EXPECT_THAT(pass(10s), IsEmpty());
    }
  }
  EXPECT_THAT(pass(3min), ElementsAre("problem: 200 nodes are dead: m100, m101, m102 and 197 more"));
  for (int i = 100; i < 300; ++i) set_status("m" + std::to_string(i), "alive");
  EXPECT_THAT(pass(2min), ElementsAre("resolved: m100, m101, m102 and 197 more are back"));
}

TEST_F(Notifications, a_long_message_fits_every_chat_and_counts_what_it_leaves_out) {
  for (int i = 0; i < 200; ++i)
    problems.push_back(problem(unit_failed, {"@<" + std::to_string(i) + ">"}, "web"));
  const auto texts = pass(2min);
  ASSERT_EQ(texts.size(), 1U);
  EXPECT_LT(Value::from_json(format_message({}, {{"text", texts[0]}}).body)["text"].as_string().size(),
            4000U);
  EXPECT_THAT(texts[0],
              HasSubstr("\nand " + std::to_string(200 - std::ranges::count(texts[0], '\n')) + " more;"));
}

TEST(NotifyOutbox, a_full_message_leaves_room_for_the_longest_title) {
  ManualClock clock;
  NotifyLedger ledger(clock);
  const std::string prefix = ClusterTitle{std::string(ClusterTitle::max_characters, '@')}.prefix();
  const NotifyOutbox outbox{ledger, "ops", MessageFormat::discord, "", prefix};
  for (int i = 0; i < 200; ++i) outbox.add(std::to_string(i), "failed", "job", {}, WallTime());
  const std::string text = prefix + "[ops] " + outbox.message(outbox.oldest())["text"].as_string();
  EXPECT_THAT(format_message(outbox.format, {{"text", text}}).body, HasSubstr(" more; see p2p_admin status"));
}

TEST_F(Notifications, changing_numbers_make_no_new_problem_but_another_disk_does) {
  problems = {problem(disk_full, {"/data1", "91"}, "web")};
  EXPECT_EQ(pass(2min).size(), 1U);
  problems = {problem(disk_full, {"/data1", "99.5"}, "web"), problem(disk_full, {"/data2", "91"}, "web")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: on web: disk /data2 is 91% full"));
}

TEST_F(Muting, a_problem_does_not_end_while_its_machine_is_silent) {
  const ProblemRow versions{.id = make_problem(releases_differ).id,
                            .versions = {{"1", "", {"ctl"}}, {"2", "", {"web"}}}};
  problems = {problem(disk_full, {"/", "91"}, "web"), versions};
  EXPECT_EQ(pass(2min).size(), 1U);
  problems.clear();
  survey.absent = {"web"};
  EXPECT_THAT(pass(5min), IsEmpty());
  survey.absent.clear();
  EXPECT_THAT(pass(2min), ElementsAre(StartsWith("resolved: ")));
}

TEST_F(Muting, a_problem_that_only_the_writer_reports_moves_with_it) {
  problems = {problem(copies_missing, {"shop", "1 of 3 copies running"}, "ctl")};
  EXPECT_EQ(pass(2min).size(), 1U);
  problems = {problem(copies_missing, {"shop", "2 of 3 copies running"}, "ctl2")};
  survey.absent = {"ctl"};
  EXPECT_THAT(pass(5min), IsEmpty());
  problems.clear();
  survey.has_writer = false;
  EXPECT_THAT(pass(5min), IsEmpty());
  survey.has_writer = true;
  EXPECT_THAT(pass(2min), ElementsAre("resolved: shop: 1 of 3 copies running"));
}

TEST_F(Muting, the_own_problems_of_coordinators_begin_and_end_separately) {
  survey.quiet = {"ctl3"};
  for (const FeatureProblem& own :
       {make_problem(tunnel_down, {"dmz", "refused"}), make_problem(etcd_failing, {"etcd has exited"})}) {
    for (const std::string id : {"ctl", "ctl2"}) {
      problems.push_back(on(id, ProblemRow::of(own)));
      EXPECT_THAT(pass(2min), ElementsAre("problem: on " + id + ": " + own.reason));
    }
    problems.clear();
    survey.absent = {"ctl"};
    EXPECT_THAT(pass(2min), ElementsAre(StartsWith("resolved: on ctl2: ")));
    survey.absent = {"ctl3"};
    EXPECT_THAT(pass(2min), ElementsAre(StartsWith("resolved: on ctl: ")));
  }
}

TEST_F(Muting, a_quiet_machine_hides_its_consequences_and_nothing_else) {
  survey.quiet = {"web", "ctl2"};
  for (const std::string& id : survey.quiet) set_status(id, "dead");
  problems = {problem(copies_missing, {"shop", "0 of 1 copy running"}, "ctl"),
              problem(copies_missing, {"blog", "no copy"}, "ctl"), problem(standby_missing, {"ctl2"}, "ctl")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: blog: no copy"));
  survey.quiet.clear();
  EXPECT_THAT(pass(2min), ElementsAre(::testing::AllOf(HasSubstr("web is dead"), HasSubstr("shop"),
                                                       HasSubstr("standby"))));
}

TEST_F(Muting, a_quiet_holder_does_not_hide_the_loss_of_other_copies) {
  survey.quiet = {"web", "ctl"};
  const auto is_sent = [this](const ProblemRow& row) {
    problems.clear();
    pass(5min);
    problems = {row};
    return pass(5min).size() == 1;
  };
  const ProblemRow shortfall = problem(copies_missing, {"shop", "1 of 3 copies running"}, "ctl");
  const ProblemRow nowhere = ProblemRow::of_service(make_problem(service_runs_nowhere, {"shop", ""}));
  EXPECT_TRUE(is_sent(shortfall));
  set_status("web", "dead");
  EXPECT_FALSE(is_sent(nowhere));
  set_status("web2", "alive");
  EXPECT_FALSE(is_sent(shortfall));
  EXPECT_TRUE(is_sent(nowhere));
  set_status("web2", "dead");
  EXPECT_TRUE(is_sent(shortfall));
}

TEST_F(Muting, quiet_coordinators_hide_a_lost_majority_only_if_they_cause_it) {
  survey.quiet = {"ctl", "ctl2", "ctl3"};
  survey.absent = {"ctl2", "ctl3"};
  problems = {problem(no_majority, {"1", "3"}, "ctl"),
              problem(votes_missing, {"2", "3", "no further one", "start", "ctl3"}, "ctl"),
              problem(schedule_blocked, {"vacuum", "no zone"}, "ctl"),
              problem(disk_full, {"/", "99"}, "ctl")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: on ctl: the schedule of vacuum: no zone"));
  survey.absent = {"ctl3"};
  EXPECT_THAT(pass(5min), ElementsAre(StartsWith("problem: on ctl: this node reaches no majority")));
}

TEST_F(Muting, a_restarted_machine_has_until_the_end_of_its_job_for_tunnels_and_copies) {
  survey.quiet = survey.maintenance = {"web"};
  problems = {problem(tunnel_down, {"web", "refused"}, "ctl"),
              problem(tunnel_down, {"dmz", "refused"}, "ctl"),
              problem(copies_missing, {"shop", "0 of 1 copy running"}, "ctl")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: on ctl: no tunnel to the hub dmz: refused"));
}

TEST_F(Muting, a_failed_scheduled_run_is_not_also_sent_as_a_problem) {
  problems = {problem(scheduled_run_failed, {"vacuum", "failed"}, "ctl")};
  EXPECT_THAT(pass(5min), IsEmpty());
}

TEST_F(Notifications, a_problem_that_ends_while_it_waits_for_a_younger_one_is_sent) {
  set_status("web", "dead");
  EXPECT_THAT(pass(50s), IsEmpty());
  problems = {problem(copies_missing, {"blog", "no copy"}, "ctl")};
  EXPECT_THAT(pass(20s), IsEmpty());
  set_status("web", "alive");
  problems.clear();
  EXPECT_THAT(pass(5min), ElementsAre(StartsWith("problem: node web is dead"), "resolved: web is back"));
}

TEST_F(Notifications, the_wording_of_a_problem_decides_nothing) {
  survey.quiet = survey.maintenance = {"web"};
  problems = {problem(tunnel_down, {"web", "refused"}, "ctl"), problem(hub_not_listening, {"in use"}, "ctl")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: on ctl: the hub does not listen: in use"));
  std::swap(problems[0].state.reason, problems[1].state.reason);
  problems[0].state.reason.sentence = "other words";
  EXPECT_THAT(pass(5min), IsEmpty());
}

TEST_F(Muting, a_receiver_hears_of_the_failures_of_others_but_not_of_its_own) {
  for (const char* name : {"ops", "mail"})
    problems.push_back(problem(receiver_failing, {name, "502", "1", "0"}, "ctl"));
  EXPECT_THAT(pass(5min), ElementsAre("problem: on ctl: receiver mail: 502 (1 waiting, 0 dropped)"));
}

TEST_F(Muting, unchecked_access_is_excused_only_if_all_absent_machines_are_quiet) {
  survey.quiet = survey.absent = {"web"};
  problems = {problem(access_unchecked, {"web did not reconnect yet"}, "ctl")};
  EXPECT_THAT(pass(5min), IsEmpty());
  survey.absent.insert("db");
  EXPECT_EQ(pass(5min).size(), 1U);
}

TEST_F(Notifications, a_machine_in_a_boot_loop_is_announced_once) {
  std::size_t sent = 0;
  for (int i = 0; i < 10; ++i) {
    set_status("web", "dead");
    sent += pass(40s).size();
    set_status("web", "alive");
    EXPECT_THAT(pass(20s), IsEmpty());
  }
  EXPECT_EQ(sent, 1U);
}

TEST_F(Muting, a_problem_does_not_end_when_another_row_takes_its_place) {
  problems = {problem(unit_failed, {"z"}, "web"), problem(package_unconfigured, {"z"}, "web"),
              problem(no_hub_left, {"b"}, "ctl"), problem(etcd_awaited, {"ctl3"}, "ctl"),
              on("web", ProblemRow::of_service(make_problem(service_unhealthy, {"shop", "no database"})))};
  EXPECT_EQ(pass(5min).size(), 1U);
  problems = {
      problem(more_units_failed, {"11"}, "web"), problem(more_packages_unconfigured, {}, "web"),
      problem(no_hub_left, {"a, b"}, "ctl"), problem(etcd_awaited, {"ctl2, ctl3"}, "ctl"),
      on("web",
         ProblemRow::of_state("shop", {{"status", "failed"}, {"reason", "crashed"}}).value_or(ProblemRow()))};
  EXPECT_THAT(pass(5min), ElementsAre(::testing::Not(HasSubstr("resolved"))));
  problems.clear();
  nodes["web"].set("state", "starting");
  EXPECT_THAT(pass(5min), ElementsAre(::testing::Not(HasSubstr("on web"))));
  set_status("web", "alive");
  EXPECT_THAT(pass(5min), ElementsAre(HasSubstr("resolved: on web: unit z")));
}

TEST_F(Notifications, a_lasting_problem_is_sent_again_after_its_event_was_dropped) {
  set_status("web", "dead");
  EXPECT_THAT(pass(1min), IsEmpty());
  watch.observe(survey, 1min, outbox);
  clock.advance(25h);
  outbox.note({fail(Errc::unavailable, "502")});
  EXPECT_THAT(pass(5min), ElementsAre(StartsWith("dropped: 1 "), StartsWith("problem: node web is dead")));
}

TEST_F(Notifications, a_message_is_retried_unchanged_for_a_day_and_its_loss_is_reported) {
  fail_job(1);
  const Value first = outbox.message(outbox.oldest());
  for (int hour = 0; hour < 80; ++hour) {
    EXPECT_EQ(outbox.message(outbox.oldest()) == first, hour <= 24) << hour;
    clock.advance(1h);
    outbox.note({fail(Errc::unavailable, "502")});
  }
  EXPECT_EQ(outbox.backlog().dropped, 1);
  EXPECT_THAT(pass(10s), ElementsAre(StartsWith("dropped: 1 ")));
  EXPECT_EQ(outbox.backlog().dropped, 0);
}

TEST_F(Notifications, a_full_queue_drops_the_oldest_events_and_says_so) {
  for (int i = 0; i < 503; ++i, clock.advance(1s)) fail_job(i);
  EXPECT_EQ(outbox.backlog().waiting, 500);
  const auto texts = pass(10s);
  ASSERT_FALSE(texts.empty());
  EXPECT_THAT(texts.front(),
              ::testing::AllOf(StartsWith("dropped: 3 "), HasSubstr("delivered\nfailed: job 3\n")));
  EXPECT_THAT(texts.back(), EndsWith("job 502"));
}

TEST_F(Notifications, a_failure_that_another_coordinator_repeats_later_is_not_sent_again) {
  fail_job(1);
  EXPECT_EQ(pass(1min).size(), 1U);
  NotifyLedger other(clock);
  NotifyOutbox{other, "ops"}.add("1", "failed", "job 1", {}, clock.wall());
  ASSERT_TRUE(ledger.merge(other.changes_after(0)));
  ASSERT_TRUE(other.merge(ledger.changes_after(0)));
  EXPECT_THAT(pass(1min), IsEmpty());
  EXPECT_THAT(other.keys(""), IsEmpty());
}

}  // namespace
}  // namespace p2p
