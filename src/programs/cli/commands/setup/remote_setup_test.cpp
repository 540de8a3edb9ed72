#include "cli/commands/setup/remote_setup.hpp"

#include <gtest/gtest.h>

#include "cli/commands/setup/ssh_program.hpp"

namespace p2p {
namespace {

ChildResult ssh_ended_with(int status, std::string output) {
  ChildResult result;
  result.exit_code = status;
  result.output = std::move(output);
  return result;
}

Result<Value> read_output(int status, std::string output, const RemoteOrder& order = {}) {
  return read_remote_setup(ssh_ended_with(status, std::move(output)), order);
}

Value lines_shown_for(std::string output, const RemoteOrder& order = {}) {
  return read_output(1, std::move(output), order).error().detail()["output"];
}

TEST(RemoteSetup, success_needs_the_status_0_and_the_result_whatever_a_login_script_prints) {
  const std::string output = "Welcome!\r\n\np2p-setup-result { \"node_id\": \"web-1\" }\nbye\n";
  EXPECT_EQ(read_output(0, output).value()["node_id"], Value("web-1"));
  EXPECT_EQ(read_output(255, output).error().code(), Errc::node_unreachable);
  EXPECT_FALSE(read_output(0, "\np2p-setup-result {\n"));
  EXPECT_EQ(lines_shown_for(R"({"error":{"detail":"no route","cause":"down","hint":"wait"}})"),
            Value::array({"no route", "cause: down", "hint: wait"}));
  const Error forced = read_output(0, "Please log in as debian.\r\n\n").error();
  EXPECT_EQ(forced.detail()["output"], Value::array({"Please log in as debian."}));
}

TEST(RemoteSetup, a_banner_is_not_shown_as_the_cause_of_a_failure) {
  EXPECT_EQ(lines_shown_for("Authorised use only\nWelcome!\np2p-setup-begin\nno space\n"),
            Value::array({"no space"}));
}

TEST(RemoteSetup, only_a_dry_run_succeeds_without_a_node) {
  const std::string output = "\np2p-setup-result {\"hostname\": \"web-1\"}\n";
  EXPECT_FALSE(read_output(0, output));
  EXPECT_TRUE(read_output(0, output, {.is_dry_run = true}));
}

TEST(RemoteSetup, a_name_that_is_taken_leads_to_replace_and_a_silent_coordinator_to_advertise) {
  const Value taken =
      lines_shown_for(R"j({"error":{"detail":"the name db-1 belongs to another machine (x)"}})j");
  EXPECT_TRUE(taken[1].as_string().contains("add --replace db-1,"));
  const std::string silent = "waiting for a coordinator: 10.0.2.15:8001 does not respond\n";
  EXPECT_TRUE(
      lines_shown_for(silent, {.coordinators = "10.0.2.15:8001"})[1].as_string().contains("--advertise"));
  EXPECT_EQ(lines_shown_for(silent).size(), 1U) << "the user has chosen the address";
}

TEST(SshProgram, only_a_connection_that_was_closed_without_a_reason_counts_as_dropped) {
  const std::string closed =
      "kex_exchange_identification: Connection closed by remote host\r\nConnection closed by UNKNOWN port "
      "65535\r\n";
  EXPECT_TRUE(was_connection_dropped(ssh_ended_with(255, closed)));
  EXPECT_TRUE(was_connection_dropped(ssh_ended_with(255, "Connection reset by 10.0.0.2 port 22\r\n")));
  EXPECT_FALSE(was_connection_dropped(ssh_ended_with(1, closed)));
  for (const std::string reason : {"ann@gate: Permission denied (publickey).\r\n",
                                   "channel 0: open failed: connect failed: No route to host\r\n",
                                   "ssh: connect to host gate port 22: Connection refused\r\n"})
    EXPECT_FALSE(was_connection_dropped(ssh_ended_with(255, reason + closed))) << reason;
}

}  // namespace
}  // namespace p2p
