// Reloads from one generation to the next, and the end of services.
#include <gtest/gtest.h>

#include "framework/planned_services_test.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

Planned::Plan initialize(Planned::Step step) { return {{}, std::move(step), {}}; }
Planned::Plan cleanup(Planned::Step step) { return {{}, {}, std::move(step)}; }
Planned::Plan needs(std::vector<std::string> services) { return {std::move(services), {}, {}}; }

ServiceSettings overlap() {
  ServiceSettings settings;
  settings.reload = ReloadMode::overlap;
  return settings;
}

struct ServiceReload : testing::Test {
  void begin(FakeCall& call, std::string_view path) { node.rpc.call(FakeNode::request(path), call); }
  PlannedNode node;
};
using ServiceStop = ServiceReload;

TEST_F(ServiceReload, new_calls_use_the_new_version_and_running_calls_finish_on_the_old_one) {
  node.offer("a", "a1");
  FakeCall old;
  begin(old, "a/slow");
  node.offer("a", "a2", overlap());
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.events, (Events{"start a1", "start a2"}));
  node.executor.advance(2s);
  EXPECT_EQ(old.response, R"(ok "a1")");
  EXPECT_EQ(node.events, (Events{"start a1", "start a2", "cleanup a1", "destroy a1"}));
  EXPECT_EQ(node.services.versions().leaked(), 0u);
  EXPECT_EQ(node.loaded, (Events{"a a1", "a a2"}));
}

TEST_F(ServiceReload, the_old_generation_serves_while_the_new_one_starts) {
  node.offer("a", "a1");
  Gate gate;
  node.offer("a", "a2", overlap(), initialize([&](Planned&) -> Task<> { co_await gate; }));
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(node.status("a"), "running");
  gate.open();
  node.executor.run_ready();
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
}

TEST_F(ServiceReload, a_hundred_reloads_under_load_lose_no_call_and_leave_one_object) {
  node.offer("a", "a0");
  int good = 0;
  std::vector<std::unique_ptr<FakeCall>> calls;
  for (int i = 1; i <= 100; ++i) {
    calls.push_back(std::make_unique<FakeCall>());
    begin(*calls.back(), "a/slow");
    const bool broken = i % 10 == 0;
    node.offer("a", "a" + std::to_string(i), overlap(),
               broken ? initialize([](Planned&) -> Task<> { throw 1; }) : Planned::Plan{});
    node.executor.advance(100ms);
  }
  node.executor.advance(2s);
  for (const auto& call : calls) good += call->response.starts_with("ok ") ? 1 : 0;
  EXPECT_EQ(good, 100);
  EXPECT_EQ(node.services.versions().leaked(), 0u);
  EXPECT_EQ(std::ranges::count_if(node.events, [](const auto& e) { return e.starts_with("start"); }) -
                std::ranges::count_if(node.events, [](const auto& e) { return e.starts_with("destroy"); }),
            1);
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(ServiceReload, only_a_failed_reload_of_the_running_version_can_be_forgotten) {
  const auto refusing = [] {
    return initialize([](Planned&) -> Task<> { throw std::runtime_error("bad value"); });
  };
  node.offer("a", "a1");
  node.offer("a", "a1", refusing());
  ASSERT_FALSE(node.services.describe("a")["update"].is_null());
  node.services.forget_failed_update("a");
  EXPECT_TRUE(node.services.describe("a")["update"].is_null());

  node.offer("a", "a2", refusing());
  node.services.forget_failed_update("a");
  EXPECT_FALSE(node.services.describe("a")["update"].is_null());
}

TEST_F(ServiceReload, a_version_that_fails_to_start_never_replaces_a_running_one) {
  node.offer("a", "a1");
  node.offer("a", "a2", initialize([](Planned&) -> Task<> { throw std::runtime_error("no database"); }));
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(node.status("a"), "running");
  EXPECT_EQ(node.update("a"), "initialize() failed: unexpected exception: no database");
  EXPECT_TRUE(node.log.has("the old version keeps running")) << node.log.text();
  node.services.report_failure("a", {"compile", "expected ';'", "a/main.cpp", 3, 1, {}});
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(node.update("a"), "expected ';'");
  EXPECT_EQ(node.loaded, (Events{"a a1", "a refused", "a refused"}));
  node.executor.advance(60s);
  EXPECT_TRUE(node.retries.empty());
  node.offer("a", "a3");
  EXPECT_EQ(node.call("a/version"), R"(ok "a3")");
  EXPECT_TRUE(node.services.describe("a")["update"].is_null());
}

TEST_F(ServiceReload, a_version_that_arrives_while_another_starts_is_loaded_after_it) {
  Gate gate;
  node.offer("a", "a1", initialize([&](Planned&) -> Task<> { co_await gate; }));
  node.offer("a", "a2");
  node.offer("a", "a3");
  EXPECT_EQ(node.events, (Events{"start a1", "destroy a2"}));
  gate.open();
  node.executor.advance(1s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a3")");
  EXPECT_EQ(node.events, (Events{"start a1", "destroy a2", "start a3", "cleanup a1", "destroy a1"}));
}

TEST_F(ServiceReload, a_failed_start_is_not_tried_again_when_a_newer_version_has_come_meanwhile) {
  Gate gate;
  node.offer("a", "a1", initialize([&](Planned&) -> Task<> {
               co_await gate;
               throw std::runtime_error("no database");
             }));
  node.offer("a", "a2");
  gate.open();
  node.executor.advance(60s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_TRUE(node.retries.empty()) << "a service that runs is loaded once more";
}

TEST_F(ServiceReload, a_version_that_waits_for_dependencies_is_replaced_at_once) {
  node.offer("a", "a1", needs({"missing"}));
  node.offer("a", "a2");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.count("destroy a1"), 1);
  EXPECT_EQ(node.count("start a1"), 0);
}

TEST_F(ServiceReload, dependents_keep_running_while_what_they_need_reloads_or_stops) {
  node.offer("a", "a1");
  node.offer("b", "b1", needs({"a"}));
  node.offer("a", "a2");
  node.services.remove("a");
  node.executor.advance(1s);
  EXPECT_EQ(node.call("b/version"), R"(ok "b1")");
  EXPECT_EQ(node.count("start b1"), 1);
}

TEST_F(ServiceReload, a_call_gets_its_whole_timeout_however_its_version_is_replaced) {
  const auto reload = [this](ReloadMode mode) {
    ServiceSettings settings;
    settings.reload = mode;
    node.offer("a", "a2", settings);
  };
  const std::vector<std::function<void()>> changes{
      [&] { reload(ReloadMode::pause); },
      [&] { reload(ReloadMode::overlap); },
      [&] { reload(ReloadMode::stop_first); },
      [&] { EXPECT_TRUE(node.services.restart("a")); },
      [&] { node.services.disable("a", "it stands by", ServiceSlot::Lease::elsewhere); },
      [&] { node.services.remove("a"); }};
  for (const auto& change : changes) {
    Planned& old = node.offer("a", "a1");
    node.events.clear();
    FakeCall call;
    begin(call, "a/stuck");
    change();
    node.executor.advance(590s);
    EXPECT_EQ(node.count("cleanup a1"), 0);
    old.gate.open();
    EXPECT_EQ(call.response, "ok null");
    node.executor.advance(1s);
    EXPECT_EQ(node.count("destroy a1"), 1);
  }
}

TEST_F(ServiceReload, a_node_that_stops_cancels_the_calls_that_outlast_the_drain) {
  node.offer("a", "a1");
  FakeCall old;
  begin(old, "a/nap");
  node.offer("a", "a2", overlap());
  node.services.stop_all([] {});
  node.executor.advance(29s);
  EXPECT_EQ(old.responses, 0);
  EXPECT_EQ(node.count("cleanup a1"), 0);
  node.executor.advance(2s);
  EXPECT_EQ(old.response, "cancelled: a/nap was cancelled: its service is stopping");
  EXPECT_EQ(node.count("destroy a1"), 1);
}

TEST_F(ServiceReload, a_call_that_never_ends_keeps_the_code_loaded_but_stops_background_tasks) {
  int ticks = 0;
  Planned& old = node.offer("a", "a1", initialize([&](Planned& self) -> Task<> {
                              self.spawn("tick", [&ticks, &self]() -> Task<> {
                                for (;; ++ticks) co_await self.sleep(1_s);
                              });
                              co_return;
                            }));
  FakeCall call;
  begin(call, "a/stuck");
  node.offer("a", "a2");
  node.executor.advance(620s);
  EXPECT_EQ(node.services.versions().leaked(), 1u);
  EXPECT_EQ(node.count("cleanup a1"), 0);
  EXPECT_EQ(node.count("destroy a1"), 0);
  EXPECT_TRUE(
      node.log.has("WARN | Hosting | a: the old version (generation 1) stays in memory: 1 call did not end"))
      << node.log.text();
  const int before = ticks;
  node.executor.advance(10s);
  EXPECT_EQ(ticks, before);
  old.gate.open();
  EXPECT_TRUE(call.response.starts_with("timeout: ")) << call.response;
}

TEST_F(ServiceReload, a_background_task_that_ignores_its_cancellation_keeps_the_code_loaded) {
  Gate gate;
  node.offer("a", "a1", initialize([&](Planned& self) -> Task<> {
               self.spawn("stubborn", [&gate]() -> Task<> { co_await gate; });
               co_return;
             }));
  node.offer("a", "a2");
  node.executor.advance(9s);
  EXPECT_EQ(node.services.versions().leaked(), 0u);
  node.executor.advance(2s);
  EXPECT_EQ(node.services.versions().leaked(), 1u);
  EXPECT_EQ(node.count("destroy a1"), 0);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  gate.open();
  node.executor.run_ready();
}

TEST_F(ServiceReload, tasks_have_ended_before_cleanup_even_if_they_run_blocking_work) {
  node.offer("a", "a1", initialize([](Planned& self) -> Task<> {
               self.spawn("sampler", [&self]() -> Task<> {
                 try {
                   for (;;) co_await self.run_blocking([] {});
                 } catch (const Error& error) {
                   self.events.push_back("task ended: " + error.message());
                   throw;
                 }
               });
               co_return;
             }));
  EXPECT_EQ(node.executor.held(), 1u);
  node.offer("a", "a2");
  node.executor.advance(1s);
  EXPECT_EQ(node.events,
            (Events{"start a1", "start a2", "task ended: the call was cancelled", "cleanup a1"}));
  node.executor.run_pool();  // only now no thread runs its code
  node.executor.advance(10ms);
  EXPECT_EQ(node.events.back(), "destroy a1");
  EXPECT_EQ(node.services.versions().leaked(), 0u);
}

TEST_F(ServiceReload, blocking_work_that_never_ends_keeps_the_code_loaded) {
  Planned& old = node.offer("a", "a1");
  FakeCall call;
  old.spawn("work", [&old]() -> Task<> { co_await old.run_blocking([] {}); });
  node.executor.run_ready();
  node.offer("a", "a2");
  node.executor.advance(15s);
  EXPECT_EQ(node.services.versions().leaked(), 1u);
  EXPECT_TRUE(node.log.has("work that it started with run_blocking did not finish in time"))
      << node.log.text();
  node.executor.run_pool();
}

TEST_F(ServiceReload, a_library_that_cannot_be_unloaded_is_counted) {
  node.offer("a", "a", "a1", {}, "in_process", true);
  node.offer("a", "a2");
  node.executor.advance(1s);
  EXPECT_EQ(node.count("destroy a1"), 1);
  EXPECT_EQ(node.services.versions().leaked(), 1u);
}

TEST_F(ServiceReload, a_cleanup_that_throws_or_hangs_does_not_block_the_reload) {
  node.offer("a", "a1", cleanup([](Planned&) -> Task<> { throw std::runtime_error("at once"); }));
  node.offer("a", "a2", cleanup([](Planned& self) -> Task<> { co_await self.sleep(10_min); }));
  node.executor.advance(1s);
  EXPECT_TRUE(node.log.has("ERROR | Service.a | cleanup() failed: at once")) << node.log.text();
  node.offer("a", "a3");
  node.executor.advance(9s);
  EXPECT_EQ(node.count("destroy a2"), 0);
  node.executor.advance(2s);
  EXPECT_EQ(node.count("destroy a2"), 1);
  EXPECT_EQ(node.count("cleanup a2"), 1);
}

// ---------------------------------------------------------------- removal

TEST_F(ServiceStop, after_its_folder_is_removed_a_service_finishes_its_calls_and_is_unknown) {
  node.offer("a", "a1");
  FakeCall call;
  begin(call, "a/slow");
  node.services.remove("a");
  EXPECT_EQ(node.call("a/version"), "draining: service a is stopping");
  EXPECT_EQ(node.status("a"), "stopping");
  node.executor.advance(2s);
  EXPECT_EQ(call.response, R"(ok "a1")");
  EXPECT_EQ(node.call("a/version"), "service_not_found: no service a");
  EXPECT_EQ(node.status("a"), "none");
  EXPECT_EQ(node.events, (Events{"start a1", "cleanup a1", "destroy a1"}));
}

TEST_F(ServiceStop, removing_the_folder_during_the_start_cancels_it) {
  node.offer("a", "a1", initialize([](Planned& self) -> Task<> { co_await self.sleep(10_min); }));
  node.services.remove("a");
  node.executor.advance(1s);
  EXPECT_EQ(node.status("a"), "none");
  EXPECT_EQ(node.count("destroy a1"), 1);
  EXPECT_FALSE(node.log.has("was cancelled")) << node.log.text();
  EXPECT_EQ(node.call("a/version"), "service_not_found: no service a");
}

TEST_F(ServiceStop, a_waiting_or_failed_service_disappears_at_once_with_its_folder) {
  node.offer("a", "a1", needs({"missing"}));
  node.services.remove("a");
  node.offer("b", "b1", initialize([](Planned&) -> Task<> { throw 1; }));
  node.services.remove("b");
  node.executor.advance(60s);
  EXPECT_EQ(node.status("a"), "none");
  EXPECT_EQ(node.status("b"), "none");
  EXPECT_TRUE(node.retries.empty());
  node.services.remove("never_there");
}

TEST_F(ServiceStop, a_folder_restored_while_the_old_service_stops_is_loaded_after_it) {
  node.offer("a", "a1");
  FakeCall call;
  begin(call, "a/slow");
  node.services.remove("a");
  node.offer("a", "a2");
  node.offer("a", "a3");
  EXPECT_EQ(node.events, (Events{"start a1", "destroy a2"}));
  node.executor.advance(2s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a3")");
  EXPECT_EQ(node.events, (Events{"start a1", "destroy a2", "cleanup a1", "destroy a1", "start a3"}));
}

TEST_F(ServiceStop, a_folder_restored_with_an_error_while_the_old_service_stops_shows_it) {
  node.offer("a", "a1");
  node.services.remove("a");
  node.services.report_failure("a", {"compile", "expected ';'", "a/main.cpp", 3, 1, {}});
  node.executor.advance(1s);
  EXPECT_EQ(node.status("a"), "failed");
  EXPECT_EQ(node.reason("a"), "expected ';'");
}

// ---------------------------------------------------------------- the end of the node

TEST_F(ServiceStop, all_stop_in_reverse_order_the_built_in_service_last) {
  node.offer("system", "system", "s1", {}, "builtin");
  node.offer("a", "a1");
  node.offer("b", "b1", needs({"a"}));
  node.offer("c", "c1", needs({"b"}));
  bool done = false;
  node.events.clear();
  node.services.stop_all([&] { done = true; });
  node.executor.advance(1s);
  EXPECT_TRUE(done);
  EXPECT_EQ(node.events, (Events{"cleanup c1", "destroy c1", "cleanup b1", "destroy b1", "cleanup a1",
                                 "destroy a1", "cleanup s1", "destroy s1"}));
}

TEST_F(ServiceStop, a_node_without_services_stops_too) {
  bool done = false;
  node.services.stop_all([&] { done = true; });
  node.executor.run_ready();
  EXPECT_TRUE(done);
}

TEST_F(ServiceStop, after_stop_no_service_is_accepted_and_waiting_ones_are_dropped) {
  node.offer("waits", "w1", needs({"missing"}));
  node.offer("broken", "b1", initialize([](Planned&) -> Task<> { throw 1; }));
  bool done = false;
  node.services.stop_all([&] { done = true; });
  node.offer("late", "l1");
  node.services.report_step("later", "compile");
  node.services.report_failure("later", {"compile", "no", {}, 0, 0, {}});
  node.executor.advance(60s);
  EXPECT_TRUE(done);
  EXPECT_EQ(node.count("start l1"), 0);
  EXPECT_EQ(node.count("destroy l1"), 1);
  EXPECT_EQ(node.count("destroy w1"), 1);
  EXPECT_TRUE(node.retries.empty());
}

TEST_F(ServiceStop, a_hanging_start_does_not_delay_the_stop) {
  node.offer("a", "a1", initialize([](Planned& self) -> Task<> { co_await self.sleep(10_min); }));
  bool done = false;
  node.services.stop_all([&] { done = true; });
  node.executor.advance(1s);
  EXPECT_TRUE(done);
  EXPECT_EQ(node.count("destroy a1"), 1);
}

TEST_F(ServiceStop, stop_waits_for_running_calls_and_for_services_that_are_already_stopping) {
  node.offer("a", "a1");
  FakeCall call;
  begin(call, "a/slow");
  node.services.remove("a");
  node.offer("b", "b1");
  bool done = false;
  node.services.stop_all([&] { done = true; });
  node.executor.advance(500ms);
  EXPECT_FALSE(done);
  node.executor.advance(1s);
  EXPECT_TRUE(done);
  EXPECT_EQ(call.response, R"(ok "a1")");
}

}  // namespace
}  // namespace p2p
