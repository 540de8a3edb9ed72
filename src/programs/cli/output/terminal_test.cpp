#include <cerrno>

#include "cli/golden_test.hpp"
#include "cli/output/errors.hpp"
#include "cli/program.hpp"
#include "node/version.hpp"

namespace p2p {
namespace {

struct Ran {
  int code = 0;
  std::string out, err;
};

Ran run(const std::vector<std::string>& words, ClientEnvironment environment = {}, Terminal::Info facts = {},
        int fails_with = 0) {
  const SystemClock clock;
  test::KeptTerminal terminal(facts);
  terminal.fails_with = fails_with;
  CliContext cli{terminal, environment, clock};
  const int code = run_program(words, cli);
  return {code, terminal.out_text, terminal.err_text};
}

/// "auto", "always", "never" and the two variables: whether an error is red.
bool red(const std::vector<std::string>& more, ClientEnvironment environment, bool terminal) {
  std::vector<std::string> words{"help", "zzz"};
  words.insert(words.end(), more.begin(), more.end());
  return run(words, std::move(environment), {.err_is_terminal = terminal}).err.contains('\x1b');
}

TEST(Colour, is_used_only_where_it_is_enabled) {
  const ClientEnvironment none, no_color{.no_color = true}, force{.force_color = true},
      both{.no_color = true, .force_color = true};
  EXPECT_TRUE(red({}, none, true));
  EXPECT_FALSE(red({}, none, false)) << "no escape sequence without a terminal";
  EXPECT_FALSE(red({}, no_color, true));
  EXPECT_TRUE(red({}, force, false));
  EXPECT_FALSE(red({}, both, true)) << "NO_COLOR goes first";
  EXPECT_TRUE(red({"--color=always"}, no_color, false)) << "a flag goes before the environment";
  EXPECT_FALSE(red({"--color=never"}, force, true));
  EXPECT_FALSE(red({"--color=auto"}, force, false));
}

TEST(ProgramOutput, ends_quietly_when_the_reader_closes_the_pipe) {
  const Ran ran = run({"help"}, {}, {}, EPIPE);
  EXPECT_EQ(ran.code, 0);
  EXPECT_EQ(ran.err, "");
}

TEST(ProgramOutput, reports_an_output_that_cannot_be_written) {
  const Ran ran = run({"version"}, {}, {}, ENOSPC);
  EXPECT_EQ(ran.code, 1);
  EXPECT_EQ(ran.err, "error: cannot write to standard output: No space left on device\n");
}

TEST(ProgramOutput, prints_its_version_in_three_formats) {
  const std::string commit(product_commit()), build(product_build());
  std::string line = "p2p_admin 2.0.0" + (commit.empty() ? "" : " (commit " + commit + ')');
  if (!build.empty()) line += " (" + build + " build; ./run build makes the faster release)";
  for (const char* word : {"version", "--version"}) EXPECT_EQ(run({word}).out, line + '\n') << word;
  std::string member = commit.empty() ? "" : R"(,"commit":")" + commit + '"';
  if (!build.empty()) member += R"(,"build":")" + build + '"';
  EXPECT_EQ(run({"version", "-o", "json"}).out,
            R"({"name":"p2p_admin","version":"2.0.0","api":1)" + member + "}\n");
}

TEST(ProgramOutput, prints_its_help_for_every_spelling_of_the_request) {
  const std::string top = run({"help"}).out;
  EXPECT_EQ(run({"--help"}).out, top);
  EXPECT_EQ(run({"-h"}).out, top);
  const std::string nodes = run({"help", "nodes"}).out;
  EXPECT_EQ(run({"nodes", "-h"}).out, nodes);
  EXPECT_EQ(run({"nodes", "--help", "--coord", "x:1"}).out, nodes);
  EXPECT_EQ(run({"help", "context", "add"}).out, run({"context", "add", "-h"}).out);
}

TEST(ProgramOutput, without_a_command_prints_the_help_and_fails) {
  const Ran ran = run({});
  EXPECT_EQ(ran.code, 2);
  EXPECT_EQ(ran.out, "");
  EXPECT_EQ(ran.err, run({"help"}).out);
  EXPECT_EQ(run({"context"}).code, 2);
  EXPECT_EQ(run({"context"}).err, run({"help", "context"}).out);
}

TEST(ProgramOutput, prints_a_usage_error_as_a_document_if_json_is_requested) {
  const Ran ran = run({"nodes", "-o", "json", "--bogus"});
  EXPECT_EQ(ran.code, 2);
  EXPECT_EQ(ran.err, "");
  EXPECT_EQ(ran.out, R"({"error":{"type":"/errors/invalid_params","title":"Invalid parameters","status":422,)"
                     R"("detail":"unknown option --bogus","code":"invalid_params","rpc_code":-32602,)"
                     R"("hint":"p2p_admin help nodes"}})"
                     "\n");
}

TEST(ProgramOutput, reads_the_format_from_the_environment_and_refuses_an_invalid_one) {
  EXPECT_TRUE(run({"version"}, {.output = "json"}).out.starts_with('{'));
  EXPECT_TRUE(run({"version", "-o", "table"}, {.output = "json"}).out.starts_with("p2p_admin 2.0.0"));
  const Ran ran = run({"version"}, {.output = "xml"});
  EXPECT_EQ(ran.code, 2);
  EXPECT_EQ(ran.err,
            "error: P2P_OUTPUT: 'xml' is not an output format\nhint:  set P2P_OUTPUT to table, wide, json, "
            "yaml, ndjson, name or csv\n");
  EXPECT_EQ(run({"help"}, {.output = "xml"}).code, 0) << "help has no format";
}

TEST(ProgramOutput, refuses_an_invalid_address_duration_or_token) {
  EXPECT_EQ(run({"nodes", "--coord", "ftp://x"}).err,
            "error: 'ftp://x' is not a valid address: write HOST:PORT or [IPV6]:PORT\n");
  EXPECT_EQ(run({"nodes", "--timeout", "soon"}).err,
            "error: --timeout: 'soon' is not a duration\nhint:  write 500ms, 30s, 5m or 1h; a bare number is "
            "seconds\n");
  EXPECT_EQ(run({"nodes"}, {.timeout = "soon"}).code, 2);
  const Ran header = run({"nodes", "--token", "a\r\nX-Evil: 1"});
  EXPECT_EQ(header.code, 2);
  EXPECT_EQ(header.err,
            "error: --token: not a valid token\nhint:  an access token has no spaces or line breaks; copy it "
            "again, or create one with 'p2p_admin token issue'\n");
}

}  // namespace
}  // namespace p2p
