#include "bridge/service_bridge.hpp"

#include <gtest/gtest.h>

#include "bridge/bridge_harness_test.hpp"

namespace p2p {
namespace {

struct System : BaseService {
  SERVICE_METHOD(info, (verbose = false));
  Task<std::string> info(bool verbose) { co_return verbose ? "much" : "little"; }
  SERVICE_METHOD(count, (), stream = true);
  Stream<int> count() {
    co_yield 1;
    co_yield 2;
  }
};

struct SystemContract : Contract {
  static constexpr std::string_view SERVICE_NAME = "system";
  Method<"info(verbose)", std::string(bool)> info{this};
};

struct TargetingService : BaseService {
  SERVICE_METHOD(ask, (target));
  Task<Value> ask(std::string target) { co_return co_await proxy["system"].on(target)["info"](); }
  SERVICE_METHOD(named, ());
  Task<Value> named() { co_return co_await proxy["system"]["info"]("verbose"_a = true); }
  SERVICE_METHOD(whole, ());
  Task<Value> whole() { co_return co_await proxy["system"]["info"](Value{{"verbose", true}}); }
  SERVICE_METHOD(outcome, (target));
  Task<std::string> outcome(std::string target) {
    const auto result = co_await proxy["system"].on(target)["info"]().outcome();
    co_return text_of(result);
  }
  SERVICE_METHOD(twice, ());
  Task<std::string> twice() {
    const auto remote = proxy["system"].on("worker")["info"];
    const auto first = co_await remote().outcome();
    const auto second = co_await remote().outcome();
    co_return text_of(first) + "|" + text_of(second);
  }
  SERVICE_METHOD(held, (target));
  Task<std::string> held(std::string target) {
    const MethodHandle remote = proxy["system"].on(target)["info"].handle();
    const auto first = co_await remote().outcome();
    const auto second = co_await remote("verbose"_a = true).outcome();
    co_return text_of(first) + "|" + text_of(second);
  }
  SERVICE_METHOD(typed, (target));
  Task<std::string> typed(std::string target) {
    const auto system = proxy.contract<SystemContract>(target);
    (void)co_await system.info(false);
    co_return co_await system.info(true);
  }
  SERVICE_METHOD(missing, ());
  Task<std::string> missing() { co_return text_of(co_await proxy["shop"]["buy"]().outcome()); }
  SERVICE_METHOD(stream, (target));
  Task<std::string> stream(std::string target) {
    auto counted = proxy["system"].on(target)["count"].stream();
    std::string seen;
    while (auto number = co_await counted.next()) seen += std::to_string(number->as_int());
    co_return seen;
  }
  SERVICE_METHOD(kept, ());
  Task<Value> kept() {  // the proxy outlives the text of its names
    std::string service = "sys", method = "in";
    auto remote = proxy[service + "tem"];
    auto caller = remote[method + "fo"];
    service.assign(100, 'x');
    method.assign(100, 'x');
    (void)co_await caller();
    co_return co_await caller("verbose"_a = true);
  }
};

struct ServiceBridgeTest : testing::Test {
  ServiceBridgeTest() { service.object().attach(&runtime); }
  std::string start(std::string_view method, Value params = {}) {
    receiver = FakeReceiver();
    node.start(service.method(method), receiver, std::move(params));
    return receiver.response;
  }

  FakeNode node;
  ServiceBridge bridge{node.runner, node.log, LocalNode{"node-1", "coordinator"}};
  FakeService<System> system{node.registry, node.runner, node.log, "system"};
  FakeService<TargetingService> service{node.registry, node.runner, node.log, "asker"};
  BridgeRuntime runtime{service.runtime(), bridge};
  FakeReceiver receiver;
};

TEST_F(ServiceBridgeTest, a_call_without_a_target_runs_here_and_says_so_at_debug) {
  EXPECT_EQ(start("ask", Value{{"target", ""}}), R"(ok "little")");
  EXPECT_EQ(node.log.lines(),
            std::vector<std::string>{"DEBUG | Method.system.info | Local call: system/info"});
}

TEST_F(ServiceBridgeTest, a_call_of_a_method_that_this_node_lacks_is_not_logged_as_local) {
  start("missing");
  EXPECT_EQ(node.log.lines(), std::vector<std::string>{"DEBUG | Method.shop.buy | Call: shop/buy"});
}

TEST_F(ServiceBridgeTest, a_call_with_a_target_that_is_this_node_runs_here) {
  EXPECT_EQ(start("ask", Value{{"target", "coordinator"}}), R"(ok "little")");
  EXPECT_TRUE(node.log.has("DEBUG | Method.system.info | Targeted call to coordinator: system/info"));
  EXPECT_EQ(start("ask", Value{{"target", "node-1"}}), R"(ok "little")");
}

TEST_F(ServiceBridgeTest, nothing_is_formatted_while_debug_is_off) {
  node.log.set_level(LogLevel::info);
  EXPECT_EQ(start("named"), R"(ok "much")");
  EXPECT_TRUE(node.log.lines().empty());
}

TEST_F(ServiceBridgeTest, an_unreachable_target_is_an_error_of_the_call) {
  EXPECT_TRUE(
      start("ask", Value{{"target", "worker"}}).starts_with("node_not_found: no node worker is known here"));
  EXPECT_TRUE(start("outcome", Value{{"target", "web-*"}}).starts_with(R"(ok "invalid_params: target: )"))
      << receiver.response;
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(ServiceBridgeTest, arguments_are_passed_by_name_or_as_one_document) {
  EXPECT_EQ(start("named"), R"(ok "much")");
  EXPECT_EQ(start("whole"), R"(ok "much")");
}

TEST_F(ServiceBridgeTest, a_stored_caller_keeps_its_target) {
  const std::string both = start("twice");
  EXPECT_NE(both.find("|node_not_found: "), std::string::npos) << both;
}

TEST_F(ServiceBridgeTest, handles_contracts_and_streams_keep_their_target) {
  EXPECT_EQ(start("held", Value{{"target", "coordinator"}}), R"(ok "ok \"little\"|ok \"much\"")");
  EXPECT_EQ(start("typed", Value{{"target", "coordinator"}}), R"(ok "much")");
  start("stream", Value{{"target", "local"}});
  node.executor.run_ready();
  EXPECT_EQ(receiver.response, R"(ok "12")");
  EXPECT_EQ(node.log.count("Targeted call to coordinator: system/info"), 4u);
  const std::string held = start("held", Value{{"target", "worker"}});
  EXPECT_NE(held.find("|node_not_found: "), std::string::npos) << held;
  EXPECT_TRUE(start("typed", Value{{"target", "worker"}}).starts_with("node_not_found: "));
  EXPECT_TRUE(start("stream", Value{{"target", "worker"}}).starts_with("node_not_found: "));
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(ServiceBridgeTest, a_proxy_keeps_its_names_and_can_be_called_repeatedly) {
  EXPECT_EQ(start("kept"), R"(ok "much")");
}

}  // namespace
}  // namespace p2p
