// Updates that stop the old version first, while that has long calls.
#include <deque>

#include "framework/service_change_kit_test.hpp"

namespace p2p {
namespace {

struct Feed : Planned {
  using Planned::Planned;
  SERVICE_METHOD(follow, (), public = true, role = "viewer", stream = true, timeout = 600);
  Stream<std::string> follow() {
    co_await sleep(100_s);
    co_yield tag;
  }
  SERVICE_METHOD(report, (), public = true, role = "viewer", timeout = 600);
  Task<std::string> report() {
    co_await sleep(100_s);
    co_return tag;
  }
  SERVICE_METHOD(read, (), public = true, role = "viewer", timeout = 600);
  Task<Value> read() {
    co_await sleep(10_s);
    co_return co_await proxy["a"]["follow"]();
  }
  Task<> read_into(Value* items) { *items = co_await read(); }
};

struct LongCalls : ServiceChange {
  Feed& offer(const std::string& tag, ServiceSettings settings = stop_first()) {
    const std::string name = tag.substr(0, 1);
    auto object = std::make_unique<Feed>(tag, Plan{}, node.events);
    Feed& made = *object;
    node.services.offer(name, std::make_unique<PlannedInstance>(name, std::move(object), "in_process", false),
                        std::move(settings));
    node.executor.run_ready();
    return made;
  }
  FakeCall& start(std::string_view path) {
    begin(calls.emplace_back(), path);
    return calls.back();
  }
  /// Returns the old version.
  Feed& update_during(std::string_view path, const ServiceSettings& settings = stop_first()) {
    Feed& old = offer("a1", settings);
    start(path);
    offer("a2", settings);
    node.executor.advance(2s);
    return old;
  }
  std::string step() const { return node.services.describe("a")["step"].get<std::string>(); }

  std::deque<FakeCall> calls;
};

TEST_F(LongCalls, the_old_version_answers_until_its_stream_ends_and_new_streams_get_the_new_one) {
  update_during("a/follow");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_TRUE(step().starts_with("waiting for 1 call of follow in the old version, until ")) << step();
  const FakeCall& later = start("a/follow");
  node.executor.advance(97s);
  EXPECT_EQ(node.events, Events{"start a1"});
  node.executor.advance(103s);
  EXPECT_EQ(calls.front().response, R"(ok ["a1"])");
  EXPECT_EQ(later.response, R"(ok ["a2"])");
  EXPECT_EQ(node.events, (Events{"start a1", "cleanup a1", "start a2", "destroy a1"}));
  EXPECT_EQ(step(), "");
}

TEST_F(LongCalls, an_exclusive_service_answers_until_the_call_times_out) {
  ServiceSettings settings;
  settings.exclusive = true;
  update_during("a/nap", settings);
  node.executor.advance(595s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  node.executor.advance(5s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
}

TEST_F(LongCalls, a_steady_supply_neither_prevents_the_update_nor_loses_a_call) {
  update_during("a/report");
  for (int i = 0; i < 310; ++i) {
    start("a/report");
    const FakeCall& ordinary = start("a/version");
    node.executor.advance(2s);
    ASSERT_EQ(ordinary.responses, 1) << i;
  }
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  node.executor.advance(101s);
  for (const FakeCall& call : calls) EXPECT_TRUE(call.response.starts_with("ok ")) << call.response;
}

TEST_F(LongCalls, a_few_further_long_calls_do_not_hold_their_method) {
  update_during("a/report");
  for (int i = 0; i < 4; ++i) {
    node.executor.advance(70s);
    start("a/report");
  }
  node.executor.advance(105s);
  for (const FakeCall& call : calls) EXPECT_EQ(call.response, R"(ok "a1")");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
}

TEST_F(LongCalls, a_task_of_the_old_version_may_open_a_stream_of_its_own_service) {
  Feed& old = update_during("a/report");
  Value items;
  old.spawn("read", [&] { return old.read_into(&items); });
  node.executor.advance(115s);
  EXPECT_EQ(items, Value::array({"a1"}));
}

TEST_F(LongCalls, a_running_call_may_open_a_stream_of_its_own_service_but_another_service_waits) {
  offer("b1");
  update_during("a/read");
  const FakeCall& other = start("b/read");
  node.executor.advance(215s);
  EXPECT_EQ(calls.front().response, R"(ok ["a1"])");
  EXPECT_EQ(other.response, R"(ok ["a2"])");
}

TEST_F(LongCalls, a_newer_version_replaces_the_one_that_waits) {
  update_during("a/follow");
  const FakeCall& later = start("a/follow");
  offer("a3");
  node.executor.advance(200s);
  EXPECT_EQ(later.response, R"(ok ["a3"])");
  EXPECT_EQ(node.count("start a2"), 0);
}

TEST_F(LongCalls, a_broken_newer_version_ends_the_wait_and_stays_reported) {
  update_during("a/follow");
  const FakeCall& later = start("a/follow");
  node.services.report_failure("a", {"compile", "expected ;", {}, 0, 0, {}});
  node.executor.advance(200s);
  EXPECT_EQ(later.response, R"(ok ["a1"])");
  EXPECT_EQ(node.update("a"), "expected ;");
  EXPECT_EQ(node.events, (Events{"start a1", "destroy a2"}));
}

TEST_F(LongCalls, the_new_version_starts_as_soon_as_a_crashed_one_is_gone) {
  update_during("a/follow").broken("was ended by signal 11");
  node.rpc.cancel(calls.front());
  node.executor.advance(1s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.events, (Events{"start a1", "destroy a1", "start a2"}));
}

TEST_F(LongCalls, disabling_the_service_discards_the_version_that_waits) {
  update_during("a/follow");
  node.services.disable("a", "disabled by the operator");
  node.executor.advance(100s);
  EXPECT_EQ(node.status("a"), "stopped");
  EXPECT_EQ(node.events, (Events{"start a1", "destroy a2", "cleanup a1", "destroy a1"}));
}

TEST_F(LongCalls, a_stopping_node_does_not_wait_for_them) {
  update_during("a/follow");
  bool has_stopped = false;
  node.services.stop_all([&] { has_stopped = true; });
  node.executor.advance(35s);
  EXPECT_TRUE(has_stopped);
  EXPECT_EQ(node.count("start a2"), 0);
}

TEST_F(LongCalls, a_restart_waits_in_the_same_way) {
  offer("a1");
  start("a/follow");
  ASSERT_TRUE(node.services.restart("a"));
  node.executor.advance(2s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  node.executor.advance(100s);
  EXPECT_EQ(node.events, (Events{"start a1", "cleanup a1", "destroy a1", "start a1"}));
}

}  // namespace
}  // namespace p2p
