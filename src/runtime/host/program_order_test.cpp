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
                           .stop_timeout = std::chrono::hours(1)};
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
      "a exited\nits last output:\n  x [2J\n  " + filler + "***");
}

}  // namespace
}  // namespace p2p
