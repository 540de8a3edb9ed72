#include "cli/commands/cluster/top.hpp"

#include <algorithm>

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

MetricsSnapshot metrics(int pings, int failed) {
  return MetricsSnapshot::parse(
      "p2p_rpc_requests_total{service=\"system\",method=\"info\",path=\"local\",outcome=\"ok\"} 7\n"
      "p2p_rpc_requests_total{service=\"system\",method=\"ping\",path=\"local\",outcome=\"ok\"} " +
      std::to_string(pings) +
      "\np2p_rpc_requests_total{service=\"system\",method=\"ping\",path=\"local\",outcome=\"timeout\"} " +
      std::to_string(failed) +
      "\np2p_rpc_request_duration_seconds_bucket{service=\"system\",method=\"ping\",path=\"local\",le=\"0."
      "001\"} 10\n"
      "p2p_rpc_request_duration_seconds_bucket{service=\"system\",method=\"ping\",path=\"local\",le=\"+Inf\"}"
      " 10\n");
}

TEST(Top, shows_the_busiest_method_first_with_its_rate_since_the_last_refresh) {
  const Value nodes =
      *json::parse(R"({"nodes":[{"node_id":"web-1","role":"worker","status":"alive","state":"ready",
    "cpu_percent":12.4,"memory_percent":65.2,"rtt_ms":null}]})");
  const Value status{{"self_node_id", "web-1"}};
  const Instant start{std::chrono::seconds(5)};
  TopSampler looks;
  const Value first = looks.sample(nodes, status, metrics(2, 0), start);
  EXPECT_TRUE(first["calls_per_second"].is_null());
  EXPECT_EQ(first["methods"][0]["method"], Value("system/info")) << "of as yet unknown rate, the most called";
  const Value second = looks.sample(nodes, status, metrics(21, 1), start + std::chrono::seconds(2));
  EXPECT_EQ(top_page(second, {}),
            "NODE   ROLE    STATUS  CPU  MEM  RTT\n"
            "web-1  worker  alive   12%  65%    -\n"
            "1 node: 1 alive\n"
            "\n"
            "METHOD       CALLS/S     P95  CALLS  ERRORS\n"
            "system.ping     10.0  0.9 ms     22       1\n"
            "system.info      0.0       -      7       0\n"
            "10.0 calls/s on web-1, 2 methods called so far\n");
}

TEST(Top, of_100_nodes_a_terminal_has_those_with_problems_and_the_busiest) {
  Value nodes = Value::array();
  for (int i = 0; i < 100; ++i)
    nodes.push_back(Value{{"node_id", "n" + std::to_string(i)},
                          {"role", "worker"},
                          {"status", i == 50 ? "dead" : "alive"},
                          {"state", "ready"},
                          {"cpu_percent", i},
                          {"memory_percent", 1}});
  const Value document{{"node_id", "n0"}, {"nodes", nodes}, {"methods", Value::array()}};
  const std::string text = top_page(document, {.room = 12});
  EXPECT_EQ(text.substr(text.find('\n') + 1, 3), "n50") << text;
  EXPECT_NE(text.find("\nn99 "), text.npos) << text;
  EXPECT_NE(text.find(" more; to see all: p2p_admin nodes -o wide\n"
                      "100 nodes: 99 alive, 1 dead\n"),
            text.npos)
      << text;
  EXPECT_LT(std::ranges::count(text, '\n'), 12);
  const std::string whole = top_page(document, {});
  EXPECT_GT(std::ranges::count(whole, '\n'), 100) << "in a pipe";
}

}  // namespace
}  // namespace p2p
