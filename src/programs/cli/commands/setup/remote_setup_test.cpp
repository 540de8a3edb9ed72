#include "cli/commands/setup/remote_setup.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

ChildResult ssh_ended_with(int status, std::string output) {
  ChildResult result;
  result.exit_code = status;
  result.output = std::move(output);
  return result;
}

TEST(RemoteSetup, success_needs_the_status_0_and_the_result_whatever_a_login_script_prints) {
  const std::string output = "Welcome!\r\n\np2p-setup-result { \"node_id\": \"web-1\" }\nbye\n";
  EXPECT_EQ(read_remote_setup(ssh_ended_with(0, output)).value(), "web-1");
  EXPECT_EQ(read_remote_setup(ssh_ended_with(255, output)).error().code(), Errc::node_unreachable);
  EXPECT_FALSE(read_remote_setup(ssh_ended_with(0, "\np2p-setup-result {\n")));
  EXPECT_EQ(read_remote_setup(ssh_ended_with(1, R"({"error":{"detail":"no route","hint":"wait"}})"))
                .error()
                .detail()["output"],
            Value::array({"no route", "hint: wait"}));
  const Error forced = read_remote_setup(ssh_ended_with(0, "Please log in as debian.\r\n\n")).error();
  EXPECT_EQ(forced.detail()["output"], Value::array({"Please log in as debian."}));
}

TEST(RemoteSetup, a_host_cannot_be_an_option_of_ssh) {
  EXPECT_TRUE(check_ssh_host("ann@web-1.example.com"));
  for (const char* host : {"", "-oProxyCommand=x", "web 1", "web-1\r"})
    EXPECT_FALSE(check_ssh_host(host)) << host;
}

}  // namespace
}  // namespace p2p
