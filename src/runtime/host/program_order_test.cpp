#include "host/program_order.hpp"

#include <gtest/gtest.h>

#include "base/secrets/known_secrets.hpp"

namespace p2p {
namespace {

TEST(ProgramOrder, the_runner_reads_what_the_node_wrote) {
  const ProgramOrder order{.settings = {.run = {"a", ""},
                                        .check_path = "/up",
                                        .check_command = {"b"},
                                        .env = {{"C", "${D}"}},
                                        .secret_files = {"D"},
                                        .stop_signal = SIGINT,
                                        .endpoints_signal = SIGHUP},
                           .host = "::1",
                           .port = 65535,
                           .variables = {{"D", "$%\n"}},
                           .stop_timeout = std::chrono::hours(1),
                           .crash_dir = "/crashes"};
  EXPECT_TRUE(parse_program_order(to_value(order)).value() == order);
}

TEST(ProgramOrder, only_the_command_is_required_and_unknown_members_are_ignored) {
  EXPECT_TRUE(parse_program_order(Value{{"run", Value::array({"a"})}, {"later", 1}}));
  EXPECT_FALSE(parse_program_order(Value()));
  EXPECT_FALSE(parse_program_order(Value{{"run", "a"}}));
}

TEST(ProgramOrder, a_failure_is_masked_before_its_lines_are_shortened) {
  add_known_secret("the-password-of-this-program");
  const std::string filler(290, '.');
  EXPECT_EQ(
      program_failure_text(Value{{"message", "a exited"},
                                 {"output", "x\x1b[2J\n\n" + filler + "the-password-of-this-program\n"}}),
      "a exited\nits last output:\n  x\n  " + filler + "***");
}

TEST(ProgramOrder, a_failure_is_readable_and_a_colour_code_hides_no_secret) {
  add_known_secret("a-coloured-password");
  EXPECT_EQ(program_failure_text(
                Value{{"message", "a exited"},
                      {"output", "\x1b[31mError\x1b[0m\r\n\tat a-coloured\x1b[1m-password\n\u009b\a\n"}}),
            "a exited\nits last output:\n  Error\n          at ***\n  \\u009b\\u0007");
}

TEST(ProgramOrder, long_lines_are_shortened_so_that_the_last_one_reaches_the_coordinator) {
  std::string output;
  for (int i = 0; i < 21; ++i) output += std::string(2000, 'x') + '\n';
  const std::string text = program_failure_text(Value{{"message", ""}, {"output", output + "the end\n"}});
  EXPECT_LT(text.size(), 4096U);
  EXPECT_TRUE(text.ends_with("x...\n  the end"));
}

}  // namespace
}  // namespace p2p
