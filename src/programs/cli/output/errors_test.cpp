#include "cli/output/errors.hpp"

#include <map>

#include "base/json/json.hpp"
#include "cli/golden_test.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

/// The documented exit codes, written out by hand, so that a change of the error table is noticed.
const std::map<int, std::string> wanted = {
    {1, "method_failed internal conflict cancelled"},
    {2,
     "parse_error invalid_request invalid_params too_large method_not_allowed not_acceptable request_timeout "
     "unsupported_media_type uri_too_long headers_too_large upgrade_required tls_required"},
    {3, "node_unreachable overloaded rate_limited draining unavailable audit_unavailable"},
    {4, "unauthenticated forbidden wrong_host"},
    {5, "node_not_found service_not_found method_not_found not_found"},
    {6, "timeout"}};

TEST(ExitCode, every_error_code_has_its_documented_exit_code) {
  for (const ErrorEntry& entry : error_table()) {
    const int code = exit_code_of(Error(entry.code, "x"));
    ASSERT_TRUE(wanted.contains(code)) << entry.name;
    const std::string names = ' ' + wanted.at(code) + ' ';
    EXPECT_NE(names.find(' ' + std::string(entry.name) + ' '), names.npos) << entry.name << " is " << code;
  }
}

TEST(ExitCode, ctrl_c_is_exit_code_130) {
  EXPECT_EQ(exit_code_of(Error(Errc::cancelled, "interrupted").with("interrupted", true)), 130);
  EXPECT_EQ(exit_code_of(Error(Errc::cancelled, "somebody else's")), 1);
}

TEST(ErrorOutput, every_error_is_printed_as_a_block) {
  std::string blocks;
  for (const ErrorEntry& entry : error_table()) {
    test::KeptTerminal terminal;
    const Error error = Error(entry.code, std::string(entry.name) + " happened")
                            .with("cause", "something caused it")
                            .with("hint", "p2p_admin doctor");
    const int code = print_error(terminal, OutputFormat::table, error);
    EXPECT_EQ(terminal.out_text, "") << "talk goes to stderr";
    blocks += terminal.err_text + std::to_string(code) + "\n\n";
  }
  test::expect_golden("error-blocks.txt", blocks);
}

TEST(ErrorOutput, absent_details_are_omitted) {
  test::KeptTerminal terminal;
  print_error(terminal, OutputFormat::table, Error(Errc::internal, "it broke"));
  print_error(terminal, OutputFormat::table, Error(Errc::internal, ""));
  EXPECT_EQ(terminal.err_text, "error: it broke\nerror: Internal error\n");
}

TEST(ErrorOutput, several_invalid_parameters_are_listed) {
  const Value errors = json::parse(R"([{"pointer":"#/pid","detail":"must be 1 to 4194304","got":0},
                                       {"pointer":"#/limit","detail":"unknown parameter"}])")
                           .value();
  test::KeptTerminal terminal;
  EXPECT_EQ(print_error(terminal, OutputFormat::table,
                        Error(Errc::invalid_params, "2 parameters are wrong").with("errors", errors)),
            2);
  EXPECT_EQ(terminal.err_text,
            "error: 2 parameters are wrong\n"
            "       pid: must be 1 to 4194304\n"
            "       limit: unknown parameter\n");
}

TEST(ErrorOutput, line_breaks_are_kept_and_escape_sequences_removed) {
  test::KeptTerminal terminal;
  print_error(terminal, OutputFormat::table, Error(Errc::method_failed, "first\nsecond \x1b[31mred"));
  EXPECT_EQ(terminal.err_text, "error: first\n       second \\u001b[31mred\n");
}

TEST(ErrorOutput, is_a_document_on_stdout_with_a_machine_readable_format) {
  for (const OutputFormat output : {OutputFormat::json, OutputFormat::ndjson}) {
    test::KeptTerminal terminal;
    const Error error =
        Error(Errc::node_not_found, "no node web-9").with("trace_id", "ab").with("hint", "look");
    EXPECT_EQ(print_error(terminal, output, error), 5);
    EXPECT_EQ(terminal.err_text, "");
    EXPECT_EQ(
        terminal.out_text,
        R"({"error":{"type":"/errors/node_not_found","title":"Node not found","status":404,)"
        R"("detail":"no node web-9","code":"node_not_found","rpc_code":-32003,"trace_id":"ab","hint":"look"}})"
        "\n");
  }
}

TEST(ErrorOutput, is_red_where_colour_is_wanted) {
  test::KeptTerminal terminal({.err_is_terminal = true});
  print_error(terminal, OutputFormat::table, Error(Errc::internal, "it broke"));
  EXPECT_EQ(terminal.err_text, "\x1b[31merror:\x1b[0m it broke\n");
}

}  // namespace
}  // namespace p2p
