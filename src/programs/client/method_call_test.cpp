#include "client/method_call.hpp"

#include "client/client_harness_test.hpp"

namespace p2p {
namespace {

using test::ClientHarness;

TEST(MethodCall, sends_the_envelope_and_returns_the_node_that_ran_it) {
  ClientHarness node;
  node.handler = [](const HttpRequest& request, HttpExchange& exchange) {
    EXPECT_EQ(request.header("cache-control"), "no-cache");
    exchange.respond({.headers = "X-P2P-Node: web-1\r\nX-P2P-Path: cache\r\nAge: 3\r\nX-Trace-Id: ab\r\n",
                      .body = R"({"result":{"pong":true},"error":null,"id":1})"});
  };
  const auto client = node.client();
  const auto outcome = call_method(
      *client, {.method = "system.ping", .params = Value{{"n", 1}}, .target = "web-1", .no_cache = true});
  ASSERT_TRUE(outcome) << outcome.error().message();
  EXPECT_EQ(outcome->result, (Value{{"pong", true}}));
  EXPECT_EQ(outcome->node + ' ' + outcome->path + ' ' + outcome->age + ' ' + outcome->trace_id,
            "web-1 cache 3 ab");
  EXPECT_EQ(node.seen.back(), "POST /rpc/system/ping");
  const Value sent = json::parse(node.body).value();
  EXPECT_EQ(sent["params"], (Value{{"n", 1}}));
  EXPECT_EQ(sent["target"], Value("web-1"));
  EXPECT_GT(sent["timeout_ms"].as_int(), 0);
  EXPECT_LT(sent["timeout_ms"].as_int(), 30'000) << "the node gives up before we do";
}

TEST(MethodCall, a_failed_method_returns_its_error) {
  ClientHarness node;
  node.handler = [](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond(
        {.status = 422, .body = R"({"result":null,"error":{"code":-32602,"message":"Invalid parameters: x",
      "data":{"code":"invalid_params","detail":"x: is missing","status":422,"hint":"look"}},"id":1})"});
  };
  const auto outcome = call_method(*node.client(), {.method = "system.ping"});
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code(), Errc::invalid_params);
  EXPECT_EQ(outcome.error().message(), "x: is missing");
  EXPECT_EQ(outcome.error().detail(), (Value{{"hint", "look"}}));
}

/// How often a method is called that is refused once with this error, and what comes of it.
std::string called_again(const std::string& code, const std::string& detail) {
  ClientHarness node;
  int calls = 0;
  node.handler = [&](const HttpRequest&, HttpExchange& exchange) {
    if (++calls > 1) return exchange.respond({.body = R"({"result":1,"error":null,"id":1})"});
    exchange.respond({.status = 503,
                      .body = R"({"result":null,"error":{"code":-32006,"message":"no","data":{"code":")" +
                              code + R"(","detail":"no","status":503,)" + detail + R"(}},"id":1})"});
  };
  const auto client = node.client();
  client->set_timeout(std::chrono::seconds(3));
  const auto outcome = call_method(*client, {.method = "system.ping"});
  return std::to_string(calls) + (outcome ? " ok" : " failed");
}

TEST(MethodCall, a_refused_call_is_repeated_after_the_time_that_the_node_names) {
  EXPECT_EQ(called_again("overloaded", R"("sent":false,"retry_after":0.01)"), "2 ok");
  EXPECT_EQ(called_again("unavailable", R"("sent":false,"retry_after":0.01)"), "2 ok");
  EXPECT_EQ(called_again("overloaded", R"("sent":true,"retry_after":0.01)"), "1 failed") << "it may have run";
  EXPECT_EQ(called_again("overloaded", R"("sent":false,"retry_after":4)"), "1 failed")
      << "no time is left then";
  EXPECT_EQ(called_again("draining", R"("sent":false,"retry_after":0.01)"), "1 failed");
}

TEST(MethodCall, refuses_an_invalid_method_name) {
  ClientHarness node;
  EXPECT_EQ(call_method(*node.client(), {.method = "ping"}).error().code(), Errc::invalid_params);
  EXPECT_TRUE(node.seen.size() <= 1) << "nothing but the token was requested";
}

/// A node whose method streams these lines.
std::pair<std::string, Result<CallOutcome>> streamed(std::string lines) {
  ClientHarness node;
  node.handler = [lines](const HttpRequest& request, HttpExchange& exchange) {
    EXPECT_TRUE(request.header("accept").starts_with("application/x-ndjson"));
    exchange.respond({.content_type = "application/x-ndjson", .body = lines});
  };
  std::string got;
  auto outcome = call_method(
      *node.client(), {.method = "counter.count",
                       .on_item =
                           [&](const Value& item) {
                             got += json::dump(item) + ' ';
                             return true;
                           },
                       .on_progress = [&](const Value& at) { got += "p" + json::dump(at["value"]) + ' '; }});
  return {got, std::move(outcome)};
}

TEST(MethodCall, a_streamed_result_comes_item_by_item) {
  const auto [got, outcome] = streamed(
      "{\"item\":1}\n{\"progress\":{\"value\":0.5}}\n{\"item\":{\"a\":2}}\n{\"result\":null,\"error\":null,"
      "\"id\":1}\n");
  EXPECT_EQ(got, "1 p0.5 {\"a\":2} ");
  EXPECT_TRUE(outcome.has_value());
}

TEST(MethodCall, a_complete_result_can_arrive_in_the_envelope) {
  const auto [got, outcome] = streamed("{\"result\":[1,2],\"error\":null,\"id\":1}\n");
  EXPECT_EQ(got, "");
  ASSERT_TRUE(outcome.has_value());
  EXPECT_FALSE(outcome->streamed);
  EXPECT_EQ(json::dump(outcome->result), "[1,2]");
}

TEST(MethodCall, a_stream_may_end_with_an_error_or_be_cut) {
  const auto failed = streamed(
      "{\"item\":1}\n{\"result\":null,\"error\":{\"code\":-32000,\"message\":\"broke\",\"data\":{\"code\":"
      "\"method_failed\",\"detail\":\"broke\"}},\"id\":1}\n");
  EXPECT_EQ(failed.first, "1 ");
  EXPECT_EQ(failed.second.error().code(), Errc::method_failed);
  EXPECT_EQ(streamed("{\"item\":1}\n").second.error().code(), Errc::node_unreachable);
  EXPECT_EQ(streamed("{\"item\":1\n").second.error().code(), Errc::parse_error);
}

}  // namespace
}  // namespace p2p
