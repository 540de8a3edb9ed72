#include "cli/commands/records/audit_lines.hpp"

#include <gmock/gmock.h>

namespace p2p {
namespace {

Value record(const char* action, const char* object, Value params = {}) {
  return {{"seq", 7},
          {"ts", "2026-12-24T17:42:44.000Z"},
          {"node", "web-1"},
          {"actor", "alice via sudo"},
          {"role", "admin"},
          {"action", action},
          {"object", object},
          {"params", std::move(params)},
          {"decision", "allow"},
          {"outcome", "ok"}};
}

TEST(AuditLines, a_change_shows_its_old_and_new_values_and_how_many_are_missing) {
  const auto row = [](const char* object, const char* action, const char* member, Value before, Value after) {
    return Value{{"object", object},
                 {"action", action},
                 {"member", member},
                 {"old", std::move(before)},
                 {"new", std::move(after)}};
  };
  const Array rows{row("user eve", "change", "role", "viewer", "admin"),
                   row("rule 3f", "add", "as", {}, "a; \x1b")};
  const std::string text = text_of_act(record("user.set", "eve", {{"changes", rows}, {"change_count", 101}}));
  EXPECT_THAT(text, testing::StartsWith("user.set eve  role: viewer -> admin; added rule 3f, as: 'a; "));
  EXPECT_THAT(text, testing::EndsWith("'; 101 changes in all"));
  EXPECT_FALSE(text.contains('\x1b'));
}

TEST(AuditLines, a_login_says_how_the_user_got_in) {
  EXPECT_EQ(text_of_act(record("user.login", "1f", {{"user", "eve"}, {"invited_by", "alice"}})),
            "user.login eve, invited by alice");
  EXPECT_EQ(
      text_of_act(record("user.login", "eve", {{"groups", Value::array({"group:ops"})}}).set("amr", "sso")),
      "user.login eve by single sign-on, in group:ops");
}

TEST(AuditLines, the_end_of_a_job_tells_a_failure_from_a_command_that_did_not_run) {
  const Value end{{"nodes", 3},
                  {"ok", 1},
                  {"failed", Value::array({"db-1", "web-1"})},
                  {"not_run", Value::array({"db-1"})}};
  EXPECT_EQ(text_of_act(record("job.end", "j", end)), "1 of 3 ok, failed on web-1, not run on db-1: job j");
}

TEST(AuditLines, a_play_has_one_line_for_each_machine_whatever_its_channels) {
  const auto channel = [](const char* node, const char* outcome, Value group = "g") {
    const Value params{{"id", "c"}, {"as", "root"}, {"params", Value{{"title", "play"}, {"group", group}}}};
    return record("channel.exec", node, params).set("node", "hub").set("outcome", outcome);
  };
  const auto summary = [](const char* first, const char* last, Value failed) {
    return record("exec.end", "web-1",
                  {{"title", "play"},
                   {"id", "c"},
                   {"group", "g"},
                   {"steps", 3},
                   {"first_step", first},
                   {"last_step", last},
                   {"failed_steps", failed.size()},
                   {"failed_names", failed}})
        .set("outcome", "ended");
  };
  const Value records = Value::array(
      {summary("a", "reboot", Value::array()), channel("web-1", "closed"),
       channel("web-1", "node_unreachable"), channel("db-1", "node_unreachable"),
       summary("reboot", "z", Value::array({"Check\x1b[2J"})), channel("web-1", "closed"),
       channel("web-1", "started").set("state", "unknown"), channel("web-2", "invalid_params", 7)});
  const std::string lines = AuditLines().text(records, {.columns = 200});
  EXPECT_EQ(std::ranges::count(lines, '\n'), 4) << lines;
  EXPECT_THAT(lines, testing::ContainsRegex(
                         "web-1 +ended +play as root: 5 tasks, 1 with a non-zero exit status: Check"));
  EXPECT_THAT(lines, testing::ContainsRegex("db-1 +node_unreachable +play as root\n"));
  EXPECT_FALSE(lines.contains('\x1b'));
}

TEST(AuditLines, an_act_reads_like_the_command_that_did_it) {
  EXPECT_EQ(text_of_act(record("rpc", "system/execute_command@web-1", {{"command", "apt-get update"}})),
            "run -- apt-get update");
  EXPECT_EQ(text_of_act(record("rpc", "system/service_action@web-1",
                               {{"service_name", "nginx"}, {"action", "stop"}})),
            "unit stop nginx");
  EXPECT_EQ(
      text_of_act(record("rpc", "shop/buy@web-1", {{"item", "green tea"}, {"count", 3}, {"note", nullptr}})),
      "call shop.buy item='green tea' count=3");
  EXPECT_EQ(text_of_act(record("deploy", ("web " + std::string(64, 'a')).c_str())), "deploy web aaaaaaa");
  EXPECT_EQ(text_of_act(record("node.start", "")), "node.start");
}

TEST(AuditLines, a_job_is_the_command_that_it_runs) {
  const Value command{{"command", "df\n-h"}};
  EXPECT_EQ(text_of_act(record("job.start", "k7m2xq-web-1", command)), "run -- df\\n-h");
  EXPECT_EQ(text_of_act(record("rpc", "system/start_command@web-2", command)), "run -- df\\n-h");
  EXPECT_EQ(text_of_act(record("rpc", "system/start_command@web-1", {{"job", "k7m2xq-web-1"}})),
            "run, for job k7m2xq-web-1");
}

TEST(AuditLines, the_end_of_a_job_says_where_it_failed_and_what_it_ran) {
  const Value failed{{"nodes", 5}, {"ok", 3}, {"failed", Value::array({"web-3", "web-4"})}};
  const Value end = record("job.end", "k7m2xq-web-1", failed);
  EXPECT_EQ(text_of_act(end), "3 of 5 ok, failed on web-3, web-4: job k7m2xq-web-1");
  const Value records =
      Value::array({record("job.start", "k7m2xq-web-1", {{"command", "apt-get update"}}),
                    record("rpc", "system/start_command@web-1", {{"job", "k7m2xq-web-1"}}), end});
  const std::string begin = ".*ok +run -- apt-get update\n";
  const std::string last = ".*3 of 5 ok, failed on web-3, web-4: run -- apt-get update";
  EXPECT_THAT(AuditLines().text(records, {.columns = 1000}), testing::MatchesRegex(begin + last + "\n"));
  EXPECT_THAT(AuditLines().text(records, {.wide = true, .columns = 1000}),
              testing::MatchesRegex(".*ok +run -- apt-get update .*\n" + begin.substr(0, begin.size() - 1) +
                                    " .*\n" + last + " .*\n"))
      << "also what it started on each node";
}

TEST(AuditLines, parameters_cannot_control_the_terminal) {
  const std::string text = text_of_act(record("rpc", "shop/buy@web-1", {{"item", "\x1b[2Jtea"}}));
  EXPECT_EQ(text.find('\x1b'), std::string::npos) << text;
}

TEST(AuditLines, a_long_outcome_does_not_push_the_other_lines_off_the_terminal) {
  Value failed = record("deploy", "shop");
  failed.set("outcome", std::string(70, 'x'));
  const std::string text =
      AuditLines().text(Value::array({failed, record("deploy", "web")}), {.columns = 80});
  EXPECT_THAT(text, testing::HasSubstr("ok       deploy web\n"));
}

TEST(AuditLines, each_record_is_a_line_with_who_where_and_what) {
  AuditLines lines;
  Value denied = record("rpc", "shop/buy@web-1");
  denied.set("decision", "deny").set("outcome", "role").set("count", 12).set("actor", "");
  const std::string text = lines.text(Value::array({record("deploy", "web"), denied}), {.columns = 1000});
  EXPECT_THAT(text, testing::MatchesRegex("[ ]*TIME +WHO +NODE +OUTCOME +WHAT\n"
                                          ".* alice via sudo  web-1  ok +deploy web\n"
                                          ".* - +web-1  denied: role .12 times.  call shop.buy\n"));
  EXPECT_EQ(lines.text(Value::array(), {}), "");
}

TEST(AuditLines, arguments_reads_of_output_and_unfinished_calls_are_shown) {
  EXPECT_EQ(text_of_act(Value{{"action", "job.start"},
                              {"params", Value{{"script", "rm $1"}, {"args", Value::array({"a", "b c"})}}}}),
            "run a script with arguments a 'b c': rm $1");
  EXPECT_EQ(text_of_act(Value{{"action", "job.read"}, {"object", "k7-web-1"}}),
            "read the output of job k7-web-1");
  EXPECT_EQ(text_of_act(Value{{"action", "call.start"}, {"starts", "user.remove"}, {"object", "eve"}}),
            "user.remove eve");
}

TEST(AuditLines, a_shell_is_one_entry_at_its_start_however_often_it_reconnects) {
  const char* const start = "2026-12-24T09:00:00.000Z";
  const Value opened =
      record("channel.shell", "web-1", {{"id", "s"}, {"opened_at", start}}).set("outcome", "closed");
  const Value again = record("channel.shell", "web-1", {{"id", "t"}, {"params", Value{{"attach", "s"}}}})
                          .set("outcome", "closed");
  const Value end =
      record("shell.end", "web-1", {{"id", "s"}, {"reason", "exit status 3"}}).set("outcome", "ended");
  const Array entries =
      AuditLines().entries(Value::array({record("deploy", "web"), Value(opened).set("node", "hub"), opened,
                                         Value(again).set("actor", "eve"), end, again}));
  ASSERT_EQ(entries.size(), 3U);
  EXPECT_EQ(entries[0]["ts"], Value(start));
  EXPECT_EQ(entries[0]["node"], Value("web-1"));
  EXPECT_EQ(text_of_act(entries[0]), "used a shell, see: shell web-1 --replay s (ended: exit status 3)");
  EXPECT_EQ(entries[2]["actor"], Value("eve"));

  AuditLines followed;
  EXPECT_NE(followed.text(Value::array({opened}), {}), "");
  EXPECT_EQ(followed.text(Value::array({again}), {}), "");
  EXPECT_NE(followed.text(Value::array({end}), {}), "");
}

}  // namespace
}  // namespace p2p
