#include "cli/commands/doctor/network.hpp"

#include "cli/commands/doctor/kit_test.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

Value direction(bool tcp, bool udp) { return Value{{"tcp", tcp}, {"udp", udp}}; }

Value row(const std::string& id, const Value& there, const Value& back, std::int64_t ahead_ms = 0) {
  return Value{{"node_id", id},       {"address", "10.0.0.6:8001"}, {"status", "alive"},
               {"tcp", there["tcp"]}, {"udp", there["udp"]},        {"clock_ahead_ms", ahead_ms},
               {"back", back}};
}
const Value both = direction(true, true);

Value found(std::vector<Value> rows) {
  Value list = Value::array();
  for (Value& one : rows) list.push_back(std::move(one));
  return Value{{"node_id", "web1"}, {"address", "10.0.0.5:8001"}, {"nodes", std::move(list)}};
}

TEST_F(DoctorTest, nodes_that_reach_each_other_are_one_line) {
  report_reachability(found({row("web2", both, both), row("web3", both, both)}), {}, report);
  EXPECT_EQ(output(), "ok network: web1 and 2 other nodes reach each other over TCP and UDP\n");
}

TEST_F(DoctorTest, a_closed_port_is_named_with_the_commands_that_open_it) {
  report_reachability(found({row("web2", direction(true, false), both), row("web3", both, both)}), {},
                      report);
  EXPECT_EQ(output(),
            "FAIL network: web2 at 10.0.0.6:8001 does not respond to web1 over UDP -> on web2: ufw allow "
            "8001/udp   "
            "(firewalld: firewall-cmd --permanent --add-port=8001/udp && firewall-cmd --reload; nftables: "
            "nft insert "
            "rule inet filter input udp dport 8001 accept)\n");
}

TEST_F(DoctorTest, a_coordinator_that_responds_at_another_address_needs_advertise_and_no_firewall_rule) {
  Value there = row("ctl", direction(false, false), {});
  there.set("responds_at", "10.77.0.1:8001");
  report_reachability(found({there}), {}, report);
  EXPECT_EQ(
      output(),
      "FAIL network: ctl advertises the wrong address: web1 cannot reach it at 10.0.0.6:8001, but does at "
      "10.77.0.1:8001 -> on ctl: sudo p2p_admin setup coordinator --advertise 10.77.0.1:8001   (without a "
      "package, restart it with --advertise 10.77.0.1:8001)\n");
}

TEST_F(DoctorTest, a_coordinator_learns_once_that_its_own_address_is_wrong) {
  Value back = direction(false, false);
  back.set("address", "10.0.0.5:8001").set("responds_at", "10.77.0.1:8001");
  report_reachability(found({row("web2", both, back), row("web3", both, back)}), {}, report);
  EXPECT_EQ(report.lines().size(), 1U);
  EXPECT_TRUE(output().starts_with("FAIL network: web1 advertises the wrong address: web2 cannot"))
      << output();
}

TEST_F(DoctorTest, a_port_of_the_node_itself_is_named_once) {
  report_reachability(
      found({row("web2", both, direction(false, true)), row("web3", both, direction(false, true))}), {},
      report);
  EXPECT_TRUE(
      output().starts_with("FAIL network: web1 at 10.0.0.5:8001 does not respond to web2, web3 over TCP -> "
                           "on web1: ufw allow 8001/tcp "))
      << output();
}

TEST_F(DoctorTest, a_dead_or_degraded_node_may_have_other_reasons_than_a_firewall) {
  Value dead = row("web2", direction(false, false), {});
  dead.set("status", "dead");
  const Value nodes{{"nodes", Value::array({Value{{"node_id", "web3"}, {"state", "degraded"}}})}};
  report_reachability(found({dead, row("web3", direction(false, true), both)}), nodes, report);
  const std::string text = output();
  EXPECT_TRUE(
      text.starts_with("warn network: web2 at 10.0.0.6:8001 does not respond to web1 over TCP and UDP -> if "
                       "it is running, on web2: ufw allow 8001/tcp; ufw allow 8001/udp "))
      << text;
  EXPECT_TRUE(
      text.ends_with("warn network: web3 at 10.0.0.6:8001 does not respond to web1 over TCP; it is degraded "
                     "-> p2p_admin nodes web3\n"))
      << text;
}

TEST_F(DoctorTest, a_node_that_was_killed_is_started_again) {
  Value dead = row("web2", direction(false, false), {});
  dead.set("status", "dead");
  dead.set("tcp_error", "connection refused");
  const Value nodes{{"nodes", Value::array({Value{{"node_id", "web2"}, {"role", "coordinator"}}})}};
  report_reachability(found({dead}), nodes, report);
  EXPECT_TRUE(
      output().ends_with("(connection refused) -> start the node again, on web2: p2p_admin coordinator\n"))
      << output();
}

TEST_F(DoctorTest, nodes_that_refuse_each_others_certificates_fail) {
  const Value refused{
      {"node_id", "web2"}, {"tcp", true}, {"udp", true}, {"error", "why"}, {"certificate_refused", true}};
  report_reachability(found({refused}), {}, report);
  EXPECT_EQ(output(),
            "FAIL network: web1 and web2 cannot call each other: why -> check the clock on both machines: "
            "timedatectl\n");
}

TEST_F(DoctorTest, the_clock_that_differs_from_most_is_wrong) {
  report_clocks(found({row("web2", both, both, 300'000), row("web3", both, both, 20)}), report);
  report_clocks(found({row("web2", both, both, 300'000), row("web3", both, both, 300'020)}), report);
  EXPECT_EQ(
      output(),
      "FAIL clocks: web2's clock is 5 min ahead, compared with most nodes -> on web2: timedatectl set-ntp "
      "true\n"
      "FAIL clocks: web1's clock is 5 min behind, compared with most nodes -> on web1: timedatectl set-ntp "
      "true\n");
}

TEST_F(DoctorTest, of_two_clocks_either_may_be_wrong) {
  report_clocks(found({row("web2", both, both, -7'200'000)}), report);
  report_clocks(found({row("web2", both, both, 120)}), report);
  EXPECT_EQ(output(),
            "FAIL clocks: web2's clock is 2 h behind, compared with web1 -> on both machines: timedatectl "
            "set-ntp true\n"
            "ok clocks: the clocks of 2 nodes differ by 0.1 s at most\n");
}

TEST_F(DoctorTest, certificates_are_reported_before_they_end) {
  const WallTime now{std::chrono::sys_days(std::chrono::year(2026) / 11 / 22)};
  const auto judge = [&](const char* own, const char* ca, bool browsers_soon) {
    Value document = found({});
    document.set("certificates", Value{{"cluster", own},
                                       {"ca", ca},
                                       {"public", "2026-12-01T00:00:00.000Z"},
                                       {"public_ends_soon", browsers_soon}});
    report_certificates(document, now, report);
  };
  judge("2026-12-20T00:00:00.000Z", "2036-12-20T00:00:00.000Z", false);
  judge("2026-11-29T00:00:00.000Z", "2027-01-01T00:00:00.000Z", true);
  judge("2026-11-21T00:00:00.000Z", "2036-12-20T00:00:00.000Z", false);
  report_certificates(found({}), now, report);  // local mode
  EXPECT_EQ(
      output(),
      "ok certificates: the certificate of web1 is valid until 2026-12-20, that of the CA until 2036-12-20, "
      "that in tls.cert until 2026-12-01\n"
      "warn certificates: the certificate of web1 expires on 2026-11-29 and could not be renewed -> start "
      "the coordinator if it is down; otherwise, find the reason with p2p_admin logs --level warn\n"
      "warn certificates: the cluster's CA certificate expires on 2027-01-01 -> the coordinator renews it 30 "
      "days before it expires; then replace any copies that you gave to browsers or curl with the output of: "
      "p2p_admin ca\n"
      "warn certificates: the certificate for browsers expires on 2026-12-01 -> renew the certificate in the "
      "tls.cert file\n"
      "FAIL certificates: the certificate of web1 expired on 2026-11-21; other nodes refuse its calls -> "
      "check the node's clock; the node renews its certificate as soon as it reaches the coordinator\n");
}

}  // namespace
}  // namespace p2p
