#include <gmock/gmock.h>
#include <gtest/gtest.h>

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
  static Value problem(const char* kind, const std::string& reason, const std::string& node) {
    return {{"kind", kind}, {"reason", reason}, {"nodes", Value::array({node})}};
  }
  /// The texts that are delivered in this time.
  std::vector<std::string> pass(std::chrono::seconds time) {
    std::vector<std::string> texts;
    Array rows;
    for (const auto& [id, row] : nodes) rows.push_back(row);
    for (; time > 0s; time -= 10s, clock.advance(10s)) {
      survey.document = Value::object().set("problems", problems);
      survey.document.set(
          "summary", problem_summary({{"nodes", rows}, {"cluster_problems", survey.document}}, clock.wall()));
      watch.observe(survey, 1min, outbox);
      for (Value message = outbox.next(); !message.is_null(); message = outbox.next()) {
        texts.push_back(message["text"].as_string());
        outbox.finish(message, {});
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
  Array problems;
};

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
    problems.push_back(problem("unit", "unit @<" + std::to_string(i) + "> has failed", "web"));
  const auto texts = pass(2min);
  ASSERT_EQ(texts.size(), 1U);
  EXPECT_LT(Webhook().body_of({{"text", texts[0]}})["text"].as_string().size(), 4000U);
  EXPECT_THAT(texts[0],
              HasSubstr("\nand " + std::to_string(200 - std::ranges::count(texts[0], '\n')) + " more;"));
}

TEST_F(Notifications, changing_numbers_make_no_new_problem_but_another_disk_does) {
  problems = {problem("disk", "disk /data1 is 91% full", "web")};
  EXPECT_EQ(pass(2min).size(), 1U);
  problems = {problem("disk", "disk /data1 is 99.5% full", "web"),
              problem("disk", "disk /data2 is 91% full", "web")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: on web: disk /data2 is 91% full"));
}

TEST_F(Notifications, a_problem_does_not_end_while_its_machine_is_silent) {
  const Value versions =
      Value::from_json(R"({"kind": "versions", "versions": [{"version": "1", "nodes": ["ctl"]},
                                                                               {"version": "2", "nodes": ["web"]}]})");
  problems = {problem("disk", "disk / is 91% full", "web"), versions};
  EXPECT_EQ(pass(2min).size(), 1U);
  problems.clear();
  survey.absent = {"web"};
  EXPECT_THAT(pass(5min), IsEmpty());
  survey.absent.clear();
  EXPECT_THAT(pass(2min), ElementsAre(StartsWith("resolved: ")));
}

TEST_F(Notifications, a_problem_that_only_the_writer_reports_moves_with_it) {
  problems = {problem("deployment", "shop: 1 of 3 copies running", "ctl")};
  EXPECT_EQ(pass(2min).size(), 1U);
  problems = {problem("deployment", "shop: 2 of 3 copies running", "ctl2")};
  survey.absent = {"ctl"};
  EXPECT_THAT(pass(5min), IsEmpty());
  problems.clear();
  survey.has_writer = false;
  EXPECT_THAT(pass(5min), IsEmpty());
  survey.has_writer = true;
  EXPECT_THAT(pass(2min), ElementsAre("resolved: shop: 1 of 3 copies running"));
}

TEST_F(Notifications, the_own_problems_of_coordinators_begin_and_end_separately) {
  survey.quiet = {"ctl3"};
  for (const auto& [kind, text] :
       {std::pair{"hubs", "no tunnel to the hub dmz"}, {"coordinators", "etcd has exited"}}) {
    for (const std::string id : {"ctl", "ctl2"}) {
      problems.push_back(problem(kind, text, id));
      EXPECT_THAT(pass(2min), ElementsAre("problem: on " + id + ": " + text));
    }
    problems.clear();
    survey.absent = {"ctl"};
    EXPECT_THAT(pass(2min), ElementsAre(StartsWith("resolved: on ctl2: ")));
    survey.absent = {"ctl3"};
    EXPECT_THAT(pass(2min), ElementsAre(StartsWith("resolved: on ctl: ")));
  }
}

TEST_F(Notifications, a_quiet_machine_hides_its_consequences_and_nothing_else) {
  survey.quiet = {"web", "ctl2"};
  for (const std::string& id : survey.quiet) set_status(id, "dead");
  problems = {problem("deployment", "shop: 0 of 1 copy running", "ctl"),
              problem("deployment", "blog: no copy", "ctl"),
              problem("coordinators", "the standby coordinator ctl2 is off or unreachable", "ctl")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: blog: no copy"));
  survey.quiet.clear();
  EXPECT_THAT(pass(2min), ElementsAre(::testing::AllOf(HasSubstr("web is dead"), HasSubstr("shop"),
                                                       HasSubstr("standby"))));
}

TEST_F(Notifications, a_quiet_holder_does_not_hide_the_loss_of_other_copies) {
  survey.quiet = {"web", "ctl"};
  const auto is_sent = [this](const Value& row) {
    problems.clear();
    pass(5min);
    problems = {row};
    return pass(5min).size() == 1;
  };
  const Value shortfall = problem("deployment", "shop: 1 of 3 copies running", "ctl");
  const Value nowhere{{"kind", "deployment"}, {"service", "shop"}, {"detail", "it runs on no node"}};
  EXPECT_TRUE(is_sent(shortfall));
  set_status("web", "dead");
  EXPECT_FALSE(is_sent(nowhere));
  set_status("web2", "alive");
  EXPECT_FALSE(is_sent(shortfall));
  EXPECT_TRUE(is_sent(nowhere));
  set_status("web2", "dead");
  EXPECT_TRUE(is_sent(shortfall));
}

TEST_F(Notifications, quiet_coordinators_hide_a_lost_majority_only_if_they_cause_it) {
  survey.quiet = {"ctl", "ctl2", "ctl3"};
  survey.absent = {"ctl2", "ctl3"};
  problems = {problem("coordinators", "this node reaches no majority of the coordinators", "ctl"),
              problem("coordinators", "only 2 of 3 coordinators vote, so no further one may fail", "ctl"),
              problem("schedule", "no zone", "ctl"), problem("disk", "disk / is full", "ctl")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: on ctl: no zone"));
  survey.absent = {"ctl3"};
  EXPECT_THAT(pass(5min), ElementsAre("problem: on ctl: this node reaches no majority of the coordinators"));
}

TEST_F(Notifications, a_restarted_machine_has_until_the_end_of_its_job_for_tunnels_and_copies) {
  survey.quiet = survey.maintenance = {"web"};
  problems = {problem("hubs", "no tunnel to the hub web: refused", "ctl"),
              problem("hubs", "no tunnel to the hub dmz: refused", "ctl"),
              problem("deployment", "shop: 0 of 1 copy running", "ctl")};
  EXPECT_THAT(pass(5min), ElementsAre("problem: on ctl: no tunnel to the hub dmz: refused"));
}

TEST_F(Notifications, a_failed_scheduled_run_is_not_also_sent_as_a_problem) {
  problems = {problem("scheduled_run", "the last run of vacuum has failed", "ctl")};
  EXPECT_THAT(pass(5min), IsEmpty());
}

TEST_F(Notifications, a_problem_that_ends_while_it_waits_for_a_younger_one_is_sent) {
  set_status("web", "dead");
  EXPECT_THAT(pass(50s), IsEmpty());
  problems = {problem("deployment", "blog: no copy", "ctl")};
  EXPECT_THAT(pass(20s), IsEmpty());
  set_status("web", "alive");
  problems.clear();
  EXPECT_THAT(pass(5min), ElementsAre(StartsWith("problem: node web is dead"), "resolved: web is back"));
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

TEST_F(Notifications, a_problem_does_not_end_when_another_row_takes_its_place) {
  problems = {problem("unit", "unit z has failed", "web"),
              problem("package", "package z is not configured", "web"),
              problem("hubs", "the cluster has no hub left for b; add one", "ctl"),
              problem("coordinators", "the coordinators wait for etcd on ctl3, and", "ctl"),
              problem("health", "no database", "web").set("service", "shop")};
  EXPECT_EQ(pass(5min).size(), 1U);
  problems = {problem("unit", "11 units have failed in total", "web"),
              problem("package", "further packages are not configured", "web"),
              problem("hubs", "the cluster has no hub left for a, b; add one", "ctl"),
              problem("coordinators", "the coordinators wait for etcd on ctl2, ctl3, and", "ctl"),
              problem("service", "crashed", "web").set("service", "shop").set("status", "failed")};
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
  outbox.finish({}, fail(Errc::unavailable, "502"));
  EXPECT_THAT(pass(5min), ElementsAre(StartsWith("dropped: 1 "), StartsWith("problem: node web is dead")));
}

TEST_F(Notifications, a_message_is_retried_unchanged_for_a_day_and_its_loss_is_reported) {
  fail_job(1);
  const Value first = outbox.next();
  for (int hour = 0; hour < 80; ++hour) {
    EXPECT_EQ(outbox.next() == first, hour <= 24) << hour;
    clock.advance(1h);
    outbox.finish(outbox.next(), fail(Errc::unavailable, "502"));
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

TEST(WebhookUrl, mistakes_are_refused_without_repeating_it) {
  for (const char* url :
       {"", "secret", "ftp://secret/", "https://", "http://:80/secret", "http://8001/secret",
        "https://secret:0/", "https://secret:99999", "https://h/secret x", "https://h/secret\r\nX: 1",
        "https://[secret/", "https://h/botsecret/sendMessage",
        "https://h/botsecret/sendMessage?chat_id=1&parse_mode=HTML"}) {
    const Result<Webhook> hook = Webhook::parse(url);
    ASSERT_FALSE(hook) << url;
    EXPECT_FALSE(hook.error().message().contains("secret")) << url;
  }
  const Webhook hook = Webhook::parse("HTTPS://a:b%40@[::1]?x=@\r\n").value();
  EXPECT_EQ(hook.server.text() + hook.target + hook.headers,
            "[::1]:443/?x=@Authorization: Basic YTpiQA==\r\n");
}

}  // namespace
}  // namespace p2p
