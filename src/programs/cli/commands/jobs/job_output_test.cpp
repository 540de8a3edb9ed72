#include "cli/commands/jobs/job_output.hpp"

#include <gtest/gtest.h>
#include <p2p/detail/base64.hpp>

#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/job_text.hpp"
#include "cli/golden_test.hpp"

namespace p2p {
namespace {

Value job_node(const char* id, const char* status, Value more = Value::object()) {
  return std::move(more.set("node_id", id).set("status", status));
}
Value chunk_row(const char* id, std::string_view bytes, int offset = 0, const char* stream = "stdout") {
  return Value{{"position", 7},
               {"node_id", id},
               {"offset", offset},
               {"stream", stream},
               {"data", detail::to_base64(bytes)}};
}

struct JobOutputTest : testing::Test {
  test::KeptTerminal terminal;
  ClientEnvironment environment;
  SystemClock clock;
  CliContext cli{terminal, environment, clock};
  Value job{{"job_id", "k7m2xq-db-1"},
            {"nodes", Value::array({job_node("db-1", "done"), job_node("web-10", "done"),
                                    job_node("web-2", "done")})}};
};

TEST(JobLine, text_of_a_node_cannot_control_the_terminal) {
  EXPECT_EQ(job_line_text("\x1b[31mred\x1b[0m"), "red");
  EXPECT_EQ(job_line_text("\x0e\x1b[32mok\x1b[m\x0f!"), "ok!");
  EXPECT_EQ(job_line_text("a\x1b]0;title\ab\x1b]8;;http://x\x1b\\c"), "abc");
  EXPECT_EQ(job_line_text("10%\r50%\r100%\r"), "100%");
  EXPECT_EQ(job_line_text("a\tb"), "a\tb");
  for (const char* text : {"\x1b", "\x1b[", "\x1b]0;never ends", "x\x07y",
                           "\xc2\x9b"
                           "31m"})
    for (const char c : job_line_text(text)) EXPECT_GE(static_cast<unsigned char>(c), ' ') << text;
  EXPECT_EQ(job_line_text("\xc2\x9b"
                          "31m")
                .find('\x9b'),
            std::string::npos)
      << "a control character of 8 bits";
}

TEST(JobLine, escape_sequences_are_removed_whole_and_nothing_else) {
  for (const char* sequence : {"\x1b(B", "\x1b[?25l", "\x1b[1 q",
                               "\x1b"
                               "7",
                               "\x1b#8", "\x1bP1$r\x1b\\", "\u009B2J", "\u009D0;title\u009C", "\u0085"})
    EXPECT_EQ(job_line_text(std::string("a") + sequence + "\u00E9"), "a\u00E9") << job_line_text(sequence);
  EXPECT_EQ(job_line_text("\x1b\u00E9"), "\u00E9");
  EXPECT_EQ(job_line_text("done\r\x1b[K"), "done");
}

TEST_F(JobOutputTest, each_line_has_its_node_in_front_and_errors_go_to_stderr) {
  JobOutput output(cli, job, JobView::lines);
  output.show(chunk_row("db-1", "one\r\n\nla").set("continues", true));
  output.show(chunk_row("web-10", "two"));
  output.show(chunk_row("web-2", "wrong\n", 0, "stderr"));
  output.show(chunk_row("db-1", "st\n", 8));
  EXPECT_EQ(terminal.out_text, "db-1   | one\ndb-1   | \nweb-10 | two\ndb-1   | last\n");
  EXPECT_EQ(terminal.err_text, "web-2  | wrong\n");
}

TEST_F(JobOutputTest, repeated_bytes_are_printed_once_and_missing_ones_are_reported) {
  JobOutput output(cli, job, JobView::raw);
  output.show(chunk_row("db-1", "ab"));
  output.show(chunk_row("db-1", "abcd"));
  output.show(chunk_row("db-1", "g", 6));
  EXPECT_EQ(terminal.out_text, "abcdg");
  EXPECT_FALSE(
      output.finish(Value{{"nodes", Value::array({job_node("db-1", "done", {{"output_bytes", 10}})})}}));
  EXPECT_EQ(terminal.err_text, "1 of 1 ok\nerror: the output is incomplete\n  db-1: 5 bytes missing\n");
}

TEST_F(JobOutputTest, json_is_written_as_it_comes_and_stays_valid_after_an_error) {
  cli.output = OutputFormat::json;
  JobOutput output(cli, job, JobView::lines);
  output.show(chunk_row("db-1", "one\n\"two\"\n"));
  EXPECT_TRUE(terminal.out_text.contains("two"));
  EXPECT_NE(output.abort(Error(Errc::node_unreachable, "lost")), 0);
  const Value document = test::document(terminal.out_text);
  EXPECT_EQ(document["output"][1]["text"], Value("\"two\""));
  EXPECT_EQ(document["error"]["detail"], Value("lost"));
}

TEST_F(JobOutputTest, equal_outputs_are_shown_once_with_their_nodes) {
  JobOutput output(cli, job, JobView::groups);
  for (const char* id : {"db-1", "web-10", "web-2"})
    output.show(chunk_row(id, std::string_view(id) == "db-1" ? "6.1\n" : "6.12\n"));
  EXPECT_TRUE(output.finish(job));
  EXPECT_EQ(terminal.out_text, "2 nodes: web-10, web-2\n6.12\n1 node: db-1\n6.1\n");
  EXPECT_EQ(terminal.err_text, "3 of 3 ok\n");
}

TEST(JobSummary, names_every_node_that_did_not_succeed_with_those_of_the_same_reason_in_one_line) {
  Value nodes =
      Value::array({job_node("web-0", "done"),
                    job_node("db-1", "unreachable", {{"outcome", "unknown"}, {"error", "outcome unknown"}})});
  for (int i = 1; i <= 7; ++i)
    nodes.push_back(job_node(("web-" + std::to_string(i)).c_str(), "failed",
                             {{"return_code", 3}, {"last_line", "no space left"}}));
  nodes.push_back(job_node("web-99", "skipped"));
  EXPECT_EQ(job_summary_text(Value{{"nodes", nodes}, {"stopped_by", "max_failures"}}),
            "1 of 10 ok, 7 failed, 1 unknown, 1 not started\n"
            "  db-1: outcome unknown\n"
            "  web-1, web-2, web-3, web-4, web-5, web-6, web-7: exit code 3: no space left\n"
            "  web-99: not started: too many nodes had failed\n");
}

}  // namespace
}  // namespace p2p
