#include "cli/commands/doctor/node.hpp"

#include "base/time/calendar_time.hpp"
#include "cli/commands/doctor/kit_test.hpp"
#include "cli/output/cells.hpp"
#include "client/client_harness_test.hpp"
#include "node/version.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

Value health(const std::string& version, const std::string& timestamp) {
  return Value{
      {"status", "healthy"}, {"node_id", "coordinator-8001"}, {"version", version}, {"timestamp", timestamp}};
}

TEST_F(DoctorTest, a_node_of_another_version_is_a_warning) {
  report_health(health(std::string(product_version), ""), "127.0.0.1:8001", report);
  report_health(health("0.9.0", ""), "127.0.0.1:8001", report);
  EXPECT_TRUE(
      output().starts_with("ok node: coordinator-8001 at 127.0.0.1:8001 is healthy, version 2.0.0\n"
                           "warn node: coordinator-8001 at 127.0.0.1:8001 is healthy, version 0.9.0; this "
                           "program has version 2.0.0 -> "))
      << output();
}

TEST_F(DoctorTest, another_program_on_the_port_is_distinguished_from_a_node) {
  report_health(Value(), "127.0.0.1:80", report);
  report_health(Value{{"status", "UP"}}, "127.0.0.1:80", report);
  EXPECT_EQ(report.count(DoctorLine::Level::fail), 2U);
  EXPECT_TRUE(output().starts_with("FAIL node: 127.0.0.1:80 responds, but is not a p2p_admin node"));
}

TEST_F(DoctorTest, clock_differences_up_to_two_seconds_are_ok_and_latency_is_subtracted) {
  const WallTime now = *read_rfc3339("2026-11-22T05:52:35.000Z");
  report_clock(health("", "2026-11-22T05:52:36.900Z"), now, 0s, report);
  report_clock(health("", "2026-11-22T05:52:37.100Z"), now, 0s, report);
  report_clock(health("", "2026-11-22T05:52:32.900Z"), now, 0s, report);
  report_clock(health("", "2026-11-22T05:52:38.000Z"), now, 4s,
               report);  // 1 s difference at the middle of the request
  EXPECT_EQ(output(),
            "ok clock: the clocks of this machine and the node differ by 1.9 s\n"
            "FAIL clock: the clocks of this machine and the node differ by 2.1 s, at most 2 s are allowed -> "
            "run timedatectl set-ntp true on both machines\n"
            "FAIL clock: the clocks of this machine and the node differ by 2.1 s, at most 2 s are allowed -> "
            "run timedatectl set-ntp true on both machines\n"
            "ok clock: the clocks of this machine and the node differ by 1.0 s\n");
}

TEST_F(DoctorTest, each_ready_check_that_fails_is_a_line) {
  report_ready(
      "[+]listen ok: 127.0.0.1:8001\n[-]services failed: some are starting\n[-]cluster failed: alone\n"
      "[-]gossip failed: not joined: 127.0.0.1:9: connection refused (attempt 3)\n",
      report);
  EXPECT_EQ(output(),
            "FAIL ready: services: some are starting -> p2p_admin services\n"
            "FAIL ready: cluster: alone -> p2p_admin logs --level warn\n"
            "FAIL ready: gossip: not joined: 127.0.0.1:9: connection refused (attempt 3) -> start the "
            "coordinator, or correct this worker's address for it (--coord, or --hub and --proxy); see "
            "p2p_admin logs "
            "--level warn\n");
}

TEST_F(DoctorTest, a_node_that_is_ready_says_how_many_checks_pass) {
  report_ready("[+]listen ok\n[+]services ok\nreadyz check passed\n", report);
  report_ready("", report);
  EXPECT_TRUE(
      output().starts_with("ok ready: 2 checks pass\nwarn ready: the node reports no readiness checks"));
}

TEST_F(DoctorTest, a_service_that_does_not_match_its_folder_is_a_warning_with_the_path) {
  const Value broken{{"step", "compile"}, {"file", "b/main.cpp"}, {"line", 3}, {"message", "expected ;"}};
  const Value folder{{"step", "folder"}, {"message", "may be written by others"}};
  report_services(
      Value{{"services", Value{{"a", Value{{"status", "running"}, {"reason", nullptr}}},
                               {"b", Value{{"status", "failed"}, {"reason", broken}}},
                               {"c", Value{{"status", "running"}, {"update", Value{{"reason", folder}}}}},
                               {"d", Value{{"status", "starting"}, {"reason", nullptr}}}}}},
      report);
  const std::string text = output();
  EXPECT_TRUE(
      text.starts_with("FAIL services: b is in the state failed: compile: b/main.cpp:3: expected ; -> fix "
                       "the service's files"))
      << text;
  EXPECT_NE(text.find("FAIL services: c runs its old version because the new one fails: folder: may be "
                      "written by others -> "),
            text.npos);
  EXPECT_EQ(report.lines().size(), 2U);
}

TEST_F(DoctorTest, a_service_waiting_long_for_a_dependency_reports_whether_that_exists) {
  const Value waits{{"status", "starting"}, {"step", "wait for shopp"}, {"waits_long", true}};
  const Value stopped{{"status", "starting"}, {"step", "wait for b"}, {"waits_long", true}};
  report_services(
      Value{{"services", Value{{"a", waits}, {"b", stopped}, {"shop", Value{{"status", "running"}}}}}},
      report);
  EXPECT_EQ(
      output(),
      "FAIL services: a has waited for shopp for over 30 s, which does not exist; did you mean "
      "shop? -> p2p_admin services a\n"
      "FAIL services: b has waited for b for over 30 s, which is not running -> p2p_admin services b\n");
}

TEST_F(DoctorTest, problems_of_the_services_folder_are_named) {
  report_services(Value{{"services", Value::object()}, {"problems", Value::array({"it cannot be read"})}},
                  report);
  EXPECT_EQ(output(),
            "warn services: it cannot be read -> fix the services folder; the node detects the change "
            "immediately\n");
}

TEST_F(DoctorTest, services_that_all_run_are_one_line) {
  report_services(Value{{"services", Value{{"a", Value{{"status", "running"}, {"reason", nullptr}}}}}},
                  report);
  EXPECT_EQ(output(), "ok services: 1 running\n");
}

TEST_F(DoctorTest, a_port_without_listener_fails_with_the_command_that_starts_a_node) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  const auto client = P2PClient::make(loop, {.address = "127.0.0.1:1", .timeout = 20s});
  ASSERT_TRUE(client);
  check_node(**client, report);
  EXPECT_EQ(
      output(),
      "FAIL node: 127.0.0.1:1 does not respond: connection refused -> p2p_admin coordinator --port 1\n");
}

TEST(RepairUnreachable, a_node_of_another_machine_is_not_started_here) {
  const ServerAddress remote(*Endpoint::parse("10.0.0.5", 8001));
  EXPECT_EQ(
      repair_unreachable(remote, "connection refused"),
      "on 10.0.0.5: start the node; if it is already running, it accepts only local connections, so "
      "restart it with --listen 0.0.0.0 (with a package: sudo p2p_admin setup coordinator --listen 0.0.0.0)");
  EXPECT_EQ(repair_unreachable(remote, "no route to host"),
            "check that 10.0.0.5 is on, and that its firewall lets port 8001 through");
  EXPECT_EQ(repair_unreachable(ServerAddress(*Endpoint::parse("127.0.0.1", 8001)), ""),
            "p2p_admin coordinator");
}

TEST_F(DoctorTest, a_node_that_wants_a_login_is_no_other_program) {
  test::ClientHarness node;
  node.handler = [](const HttpRequest& request, HttpExchange& exchange) {
    if (request.header("authorization").empty()) return exchange.respond({.body = R"({"status":"healthy"})"});
    exchange.respond({.status = 401, .body = R"({"code":"unauthenticated","detail":"revoked"})"});
  };
  EXPECT_FALSE(check_node(*node.client(), report));
  EXPECT_EQ(output(), "FAIL node: " + node.at.text() + " responds, but: revoked -> p2p_admin login " +
                          node.at.text() + " --claim TOKEN\n");
}

}  // namespace
}  // namespace p2p
