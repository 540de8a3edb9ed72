#include "client/load_run.hpp"

#include "client/client_harness_test.hpp"

namespace p2p {
namespace {

using std::chrono::milliseconds;
using test::ClientHarness;

TEST(LoadRun, makes_the_requested_number_of_calls_over_its_connections) {
  ClientHarness node;
  const auto client = node.client();
  LoadRun load(*client, {.target = "/rpc/a/b", .headers = "X-Mine: 1\r\n", .body = "{}", .connections = 4});
  const auto report = load.run(100, {});
  ASSERT_TRUE(report) << report.error().message();
  EXPECT_EQ(report->latencies.count(), 100U);
  EXPECT_EQ(report->failed(), 0U);
  EXPECT_GT(report->took.count(), 0);
  EXPECT_EQ(node.seen.size(), 100U);
  EXPECT_EQ(node.seen.front(), "POST /rpc/a/b");
  EXPECT_EQ(node.server.counters().accepted, 4U);
  EXPECT_TRUE(load.run(8, {}));
  EXPECT_EQ(node.server.counters().accepted, 4U) << "the connections stay open between runs";
}

TEST(LoadRun, ends_after_its_duration_once_running_calls_have_finished) {
  ClientHarness node;
  const auto client = node.client();
  LoadRun load(*client, {.target = "/", .connections = 2});
  const auto report = load.run(0, milliseconds(20));
  ASSERT_TRUE(report);
  EXPECT_GT(report->latencies.count(), 0U);
  EXPECT_EQ(report->latencies.count(), node.seen.size()) << "every started call was counted";
  EXPECT_GE(report->took, milliseconds(20));
}

TEST(LoadRun, counts_errors_by_their_names) {
  ClientHarness node;
  int calls = 0;
  node.handler = [&](const HttpRequest&, HttpExchange& exchange) {
    if (++calls % 2 == 0)
      exchange.respond({.status = 503, .body = R"({"result":null,"error":{"code":-32006,"message":"full",
        "data":{"code":"overloaded","detail":"full"}},"id":1})"});
    else
      exchange.respond({.body = "{}"});
  };
  const auto client = node.client();
  LoadRun load(*client, {.target = "/"});
  const auto report = load.run(10, {});
  ASSERT_TRUE(report);
  EXPECT_EQ(report->latencies.count(), 5U);
  EXPECT_EQ(report->errors, (std::map<std::string, std::uint64_t>{{"overloaded", 5}}));
}

TEST(LoadRun, fails_with_the_first_error_if_no_call_succeeds) {
  ClientHarness node;
  node.handler = [](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond({.status = 404, .body = R"({"code":"method_not_found","detail":"no method a/b"})"});
  };
  const auto client = node.client();
  LoadRun load(*client, {.target = "/"});
  const auto report = load.run(3, {});
  ASSERT_FALSE(report);
  EXPECT_EQ(report.error().code(), Errc::method_not_found);
}

TEST(LoadRun, ends_at_a_response_that_makes_further_calls_pointless) {
  ClientHarness node;
  node.handler = [](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond(
        {.status = 403, .body = R"({"code":"forbidden","detail":"this requires the admin role"})"});
  };
  const auto client = node.client();
  LoadRun load(*client, {.target = "/"});
  const auto report = load.run(1000, {});
  ASSERT_FALSE(report);
  EXPECT_EQ(report.error().code(), Errc::forbidden);
  EXPECT_EQ(node.seen.size(), 1U);
}

TEST(LoadRun, does_not_reconnect_in_a_tight_loop) {
  ClientHarness node;
  const auto client = node.client();
  node.server.stop_accepting();
  LoadRun load(*client, {.target = "/", .connections = 2});
  const auto report = load.run(1'000'000, {});
  ASSERT_FALSE(report);
  EXPECT_EQ(report.error().code(), Errc::node_unreachable);
}

TEST(LoadRun, reports_partial_results_when_cancelled) {
  ClientHarness node;
  const auto client = node.client();
  node.handler = [&](const HttpRequest&, HttpExchange& exchange) {
    if (node.seen.size() == 50) client->cancel();
    exchange.respond({.body = "{}"});
  };
  LoadRun load(*client, {.target = "/"});
  const auto report = load.run(1'000'000, {});
  ASSERT_TRUE(report);
  EXPECT_TRUE(report->interrupted);
  EXPECT_EQ(report->latencies.count(), 49U);
}

}  // namespace
}  // namespace p2p
