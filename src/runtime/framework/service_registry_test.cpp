// The start of services: order, failures and retries.
#include "framework/service_registry.hpp"

#include <gtest/gtest.h>

#include "framework/planned_services_test.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct ServiceRegistryTest : PlannedServicesTest {};

TEST_F(ServiceRegistryTest, a_service_serves_once_initialize_has_returned) {
  Gate gate;
  node.offer("a", "a1", initialize([&](Planned&) -> Task<> { co_await gate; }));
  EXPECT_EQ(node.status("a"), "starting");
  EXPECT_EQ(node.services.describe("a")["step"], Value("initialize"));
  EXPECT_FALSE(node.services.is_settled());
  gate.open();
  node.executor.run_ready();
  EXPECT_EQ(node.status("a"), "running");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_TRUE(node.services.is_settled());
  EXPECT_EQ(node.loaded, Events{"a a1"});
  EXPECT_TRUE(node.log.has("INFO | Registry | a: 8 methods, 7 public")) << node.log.text();
}

TEST_F(ServiceRegistryTest, the_description_of_a_service_lists_its_methods_and_info) {
  node.offer("folder", "a", "a1", needs({}));
  const Value shown = node.services.describe("a");
  EXPECT_EQ(shown["status"], Value("running"));
  EXPECT_EQ(shown["folder"], Value("folder"));
  EXPECT_EQ(shown["language"], Value("cpp"));
  EXPECT_EQ(shown["isolation"], Value("in_process"));
  EXPECT_EQ(shown["internal"], Value::array({"internal"}));
  EXPECT_EQ(shown["methods"], shown["info"]["exposed_methods"]);
  EXPECT_EQ(shown["methods"].size(), 7u);
  EXPECT_EQ(shown["info"]["description"], Value("planned a1"));
  EXPECT_EQ(shown["info"]["node_id"], Value("node-1"));
  EXPECT_GT(shown["generation"].as_int(), 0);
  EXPECT_EQ(shown["loaded_at"], Value("2026-11-22T00:00:00.000Z"));
  EXPECT_TRUE(shown["reason"].is_null());
  EXPECT_EQ(node.services.describe().size(), 1u);
}

// ---------------------------------------------------------------- dependencies

TEST_F(ServiceRegistryTest, a_service_starts_after_its_dependencies) {
  node.offer("c", "c1", needs({"b"}));
  node.offer("b", "b1", needs({"a"}));
  EXPECT_EQ(node.events, Events{});
  EXPECT_EQ(node.services.describe("c")["step"], Value("wait for b"));
  EXPECT_TRUE(node.services.dependency_waits().is_awaited("b"));
  EXPECT_FALSE(node.services.dependency_waits().is_awaited("c"));
  node.offer("a", "a1");
  EXPECT_EQ(node.events, (Events{"start a1", "start b1", "start c1"}));
}

TEST_F(ServiceRegistryTest, services_that_need_nothing_of_each_other_start_at_the_same_time) {
  Gate first, second;
  node.offer("a", "a1", initialize([&](Planned&) -> Task<> { co_await first; }));
  node.offer("b", "b1", initialize([&](Planned&) -> Task<> { co_await second; }));
  EXPECT_EQ(node.events, (Events{"start a1", "start b1"}));
  second.open();
  first.open();
  node.executor.run_ready();
  EXPECT_EQ(node.services.count(ServiceStatus::running), 2u);
}

TEST_F(ServiceRegistryTest, the_built_in_system_starts_before_all_others) {
  Gate gate;
  node.offer("system", "system", "s1", initialize([&](Planned&) -> Task<> { co_await gate; }), "builtin");
  node.offer("a", "a1");
  EXPECT_EQ(node.services.describe("a")["step"], Value("wait for system"));
  gate.open();
  node.executor.run_ready();
  EXPECT_EQ(node.events, (Events{"start s1", "start a1"}));
}

TEST_F(ServiceRegistryTest, a_dependency_on_any_node_is_satisfied_by_this_one) {
  node.offer("b", "b1", needs({"a@any"}));
  EXPECT_EQ(node.status("b"), "starting");
  node.offer("a", "a1");
  EXPECT_EQ(node.status("b"), "running");
}

TEST_F(ServiceRegistryTest, a_long_wait_for_a_dependency_is_logged_once_and_does_not_delay_readiness) {
  node.offer("b", "b1", needs({"a"}));
  node.executor.advance(29s);
  EXPECT_FALSE(node.services.is_settled());
  node.executor.advance(2s);
  EXPECT_TRUE(node.services.is_settled());
  EXPECT_EQ(node.services.describe("b")["waits_long"], Value(true));
  node.executor.advance(60s);
  EXPECT_EQ(node.log.count(
                "WARN | Registry | b has not started after 30 s: it must wait for a, which is not running"),
            1u)
      << node.log.text();
  node.offer("a", "a1");
  EXPECT_EQ(node.status("b"), "running");
}

TEST_F(ServiceRegistryTest, services_in_a_dependency_cycle_fail_with_the_cycle_listed) {
  node.offer("a", "a1", needs({"b"}));
  node.offer("b", "b1", needs({"a"}));
  EXPECT_EQ(node.status("a"), "failed");
  EXPECT_EQ(node.reason("a"), "circular dependency: a > b > a");
  EXPECT_EQ(node.reason("b"), "circular dependency: b > a > b");
  EXPECT_EQ(node.services.describe("b")["reason"]["step"], Value("dependencies"));
  EXPECT_EQ(node.events, (Events{"destroy a1", "destroy b1"}));
  EXPECT_TRUE(node.services.is_settled());
}

TEST_F(ServiceRegistryTest, when_a_cycle_is_resolved_the_other_services_in_it_are_retried) {
  node.offer("a", "a1", needs({"b"}));
  node.offer("b", "b1", needs({"c"}));
  node.offer("c", "c1", needs({"a"}));
  node.offer("c", "c2");
  EXPECT_EQ(node.status("c"), "running");
  EXPECT_EQ(node.retries, Events{"b"});
  node.offer("b", "b1", needs({"c"}));
  EXPECT_EQ(node.retries, (Events{"b", "a"}));
  node.offer("unrelated", "u1");
  EXPECT_EQ(node.retries.size(), 2u);
}

TEST_F(ServiceRegistryTest, a_reload_that_would_create_a_cycle_is_refused_and_all_services_keep_running) {
  node.offer("a", "a1");
  node.offer("b", "b1", needs({"a"}));
  node.offer("a", "a2", needs({"b"}));
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(node.status("b"), "running");
  EXPECT_EQ(node.update("a"), "circular dependency: a > b > a");
}

// ---------------------------------------------------------------- names

TEST_F(ServiceRegistryTest, callers_get_the_reason_why_a_folder_could_not_be_loaded) {
  node.services.report_step("a", "compile");
  EXPECT_EQ(node.status("a"), "starting");
  node.services.report_failure("a",
                               {"compile", "no member named 'x'", "a/main.cpp", 18, 5, "build/a/3f.log"});
  EXPECT_EQ(node.status("a"), "failed");
  EXPECT_EQ(node.services.describe("a")["reason"], (Value{{"step", "compile"},
                                                          {"file", "a/main.cpp"},
                                                          {"line", 18},
                                                          {"column", 5},
                                                          {"log", "build/a/3f.log"},
                                                          {"message", "no member named 'x'"}}));
  EXPECT_EQ(node.call("a/version"),
            "unavailable: service a is not running: compile: a/main.cpp:18:5: no member named 'x' (log "
            "build/a/3f.log in the state directory)");
  EXPECT_TRUE(node.log.has("ERROR | Hosting | a: compile: a/main.cpp:18:5: no member named 'x'"))
      << node.log.text();
}

TEST_F(ServiceRegistryTest, a_start_that_throws_is_tried_again_after_1_2_4_and_8_seconds_and_then_given_up) {
  for (const auto pause : {1s, 2s, 4s, 8s}) {
    const auto tries = node.retries.size();
    node.offer("a", "a1", broken());
    EXPECT_EQ(node.status("a"), "error");
    EXPECT_EQ(node.reason("a"), "initialize() failed: unexpected exception: no database");
    EXPECT_FALSE(node.services.describe("a")["retry_at"].is_null());
    node.executor.advance(pause - 1ms);
    EXPECT_EQ(node.retries.size(), tries);
    node.executor.advance(1ms);
    EXPECT_EQ(node.retries.size(), tries + 1);
  }
  node.offer("a", "a1", broken());
  EXPECT_EQ(node.status("a"), "failed");
  node.executor.advance(30s - 1ms);
  EXPECT_EQ(node.retries.size(), 4u);
  EXPECT_EQ(node.count("cleanup a1"), 0);
  EXPECT_EQ(node.count("destroy a1"), 5);
}

TEST_F(ServiceRegistryTest, a_failed_service_is_always_tried_again) {
  for (std::size_t tries = 1; tries < 30; ++tries) {
    node.offer("a", "a1", broken());
    EXPECT_EQ(node.status("a"), tries < 5 ? "error" : "failed");
    node.executor.advance(30s);
    ASSERT_EQ(node.retries.size(), tries);
  }
  EXPECT_EQ(node.reason("a"), "initialize() failed: unexpected exception: no database; retrying every 30 s");
  node.offer("a", "a1");
  EXPECT_EQ(node.status("a"), "running");
}

TEST_F(ServiceRegistryTest, a_crash_and_a_process_that_never_started_are_retried_but_a_typo_is_not) {
  ServiceSettings once;
  once.restart.max_failures = 1;
  node.offer("a", "a1", once).broken("was killed");
  node.services.report_start_failure("b", {"load", "no database", {}, 0, 0, {}});
  node.services.report_failure("c", {"compile", "a typo", {}, 0, 0, {}});
  node.executor.advance(31s);
  EXPECT_EQ(node.retries, (Events{"a", "b"}));
}

TEST_F(ServiceRegistryTest, a_version_that_met_a_full_disk_is_tried_again_until_there_is_room) {
  node.offer("a", "a1");
  const FailureReason full{"load", "cannot be written: No space left on device", {}, 0, 0, {}};
  std::size_t tries = 0;
  for (const auto pause : {1s, 2s, 4s, 8s, 16s, 32s, 60s, 60s}) {
    node.services.report_failure("a", full);
    EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
    EXPECT_EQ(node.update("a"),
              "cannot be written: No space left on device; retrying until the error clears");
    node.executor.advance(pause - 1ms);
    EXPECT_EQ(node.retries.size(), tries);
    node.executor.advance(1ms);
    EXPECT_EQ(node.retries.size(), ++tries);
  }
  EXPECT_EQ(node.log.count("No space left on device"), 1u) << node.log.text();
  EXPECT_EQ(node.loaded, (Events{"a a1", "a refused"}));
  node.offer("a", "a2");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  node.services.report_failure("a", {"compile", "use of undeclared identifier", {}, 0, 0, {}});
  node.executor.advance(600s);
  EXPECT_EQ(node.retries.size(), tries);
}

TEST_F(ServiceRegistryTest, a_service_whose_start_met_a_full_disk_is_never_given_up) {
  const auto full =
      initialize([](Planned&) -> Task<> { throw std::runtime_error("cache.db: No space left on device"); });
  for (std::size_t tries = 1; tries < 12; ++tries) {
    node.offer("a", "a1", full);
    EXPECT_EQ(node.status("a"), "error");
    node.executor.advance(30s);
    EXPECT_EQ(node.retries.size(), tries);
  }
  node.services.report_failure("b", {"load", "Too many open files", {}, 0, 0, {}});
  EXPECT_EQ(node.status("b"), "error");
  EXPECT_FALSE(node.services.describe("b")["retry_at"].is_null());
}

TEST_F(ServiceRegistryTest, a_crashed_process_is_restarted_up_to_five_times_a_minute) {
  for (const auto pause : {1s, 2s, 4s, 8s}) {
    Planned& serves = node.offer("a", "a1");
    ASSERT_EQ(node.call("a/version"), R"(ok "a1")");
    const auto tries = node.retries.size();
    serves.broken("was killed by signal 11 (SIGSEGV)");
    node.executor.run_ready();
    EXPECT_EQ(node.status("a"), "error");
    EXPECT_EQ(node.reason("a"), "its process was killed by signal 11 (SIGSEGV)");
    EXPECT_TRUE(node.call("a/version").starts_with("unavailable: ")) << node.call("a/version");
    node.executor.advance(pause);
    EXPECT_EQ(node.retries.size(), tries + 1);
  }
  node.offer("a", "a1").broken("exited with status 1");
  node.executor.advance(29s);
  EXPECT_EQ(node.status("a"), "failed");
  EXPECT_EQ(node.retries.size(), 4U);
  node.executor.advance(2s);
  EXPECT_EQ(node.retries.size(), 5U) << "a failed service is tried every 30 seconds";
  EXPECT_EQ(node.count("cleanup a1"), 0) << "there is nothing left to clean up";
}

TEST_F(ServiceRegistryTest, crashes_far_apart_do_not_add_up) {
  for (int i = 0; i < 8; ++i) {
    Planned& serves = node.offer("a", "a1");
    node.executor.advance(4min);
    serves.broken("exited with status 1");
    node.executor.advance(1s);
    EXPECT_EQ(node.retries.size(), static_cast<std::size_t>(i) + 1);
  }
}

TEST_F(ServiceRegistryTest, a_restart_that_fails_is_retried_and_a_first_start_that_fails_is_not) {
  node.offer("a", "a1").broken("exited with status 1");
  node.executor.advance(1s);
  ASSERT_EQ(node.retries.size(), 1U);
  node.services.report_start_failure("a", {"start", "the database is away", {}, 0, 0, {}});
  EXPECT_EQ(node.status("a"), "error");
  node.executor.advance(2s);
  EXPECT_EQ(node.retries.size(), 2U);
  node.services.report_start_failure("b", {"start", "main.py has no class Run", {}, 0, 0, {}});
  EXPECT_EQ(node.status("b"), "failed");
}

TEST_F(ServiceRegistryTest, the_end_of_a_replaced_process_causes_no_restart) {
  auto broken = std::move(node.offer("a", "a1").broken);
  node.offer("a", "a2");
  broken("exited with status 1");
  node.executor.run_ready();
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_TRUE(node.retries.empty());
}

TEST_F(ServiceRegistryTest, errors_of_a_failed_service_have_retry_after) {
  node.offer("a", "a1", broken());
  FakeCall call;
  node.rpc.call(FakeNode::request("a/version"), call);
  EXPECT_EQ(call.error->code(), Errc::unavailable);
  EXPECT_EQ(call.error->message(),
            "service a is not running: initialize: initialize() failed: unexpected exception: no database");
  EXPECT_EQ(call.error->detail()["retry_after"].as_double(), 1);
  EXPECT_EQ(call.error->detail()["status"], Value("error"));
}

TEST_F(ServiceRegistryTest, a_changed_file_cancels_the_retries_and_resets_their_count) {
  for (int i = 0; i < 4; ++i) {
    node.offer("a", "a1", broken());
    node.executor.advance(10s);
  }
  node.offer("a", "a1", broken());
  EXPECT_EQ(node.status("a"), "failed");
  node.offer("a", "a2", broken());  // not a retry: the folder has changed
  EXPECT_EQ(node.status("a"), "error");
  const auto tries = node.retries.size();
  node.offer("a", "a3");
  EXPECT_EQ(node.status("a"), "running");
  node.executor.advance(60s);
  EXPECT_EQ(node.retries.size(), tries);
}

TEST_F(ServiceRegistryTest, an_exception_from_a_start_that_is_no_coroutine_is_handled) {
  node.offer("a", "a1", initialize([](Planned&) -> Task<> { throw Error(Errc::conflict, "at once"); }));
  EXPECT_EQ(node.reason("a"), "initialize() failed: at once");
}

TEST_F(ServiceRegistryTest, a_start_that_throws_something_other_than_an_exception_is_handled) {
  node.offer("a", "a1", initialize([](Planned&) -> Task<> {
               throw 42;
               co_return;
             }));
  EXPECT_EQ(node.reason("a"), "initialize() failed: an exception that is not a std::exception");
}

TEST_F(ServiceRegistryTest, a_start_that_hangs_is_cancelled_after_30_seconds) {
  node.offer("a", "a1", initialize([](Planned& self) -> Task<> { co_await self.sleep(10_min); }));
  node.executor.advance(29s);
  EXPECT_EQ(node.status("a"), "starting");
  node.executor.advance(1s);
  EXPECT_EQ(node.status("a"), "error");
  EXPECT_EQ(node.reason("a"), "initialize() did not return within 30 s");
  EXPECT_EQ(node.count("destroy a1"), 1);
}

TEST_F(ServiceRegistryTest, a_start_that_returns_after_being_cancelled_has_failed) {
  node.offer("a", "a1", initialize([](Planned& self) -> Task<> {
               try {
                 co_await self.sleep(10_min);
               } catch (const Error&) {
               }
             }));
  node.executor.advance(30s);
  EXPECT_EQ(node.status("a"), "error");
}

TEST_F(ServiceRegistryTest, a_start_that_ignores_its_cancellation_stays_in_memory) {
  Gate gate;
  node.offer("a", "a1", initialize([&](Planned&) -> Task<> { co_await gate; }));
  node.executor.advance(41s);
  EXPECT_EQ(node.status("a"), "error");
  EXPECT_EQ(node.services.versions().leaked(), 1u);
  EXPECT_EQ(node.count("destroy a1"), 0);
  gate.open();
  node.executor.run_ready();
  EXPECT_EQ(node.status("a"), "error");
}

TEST_F(ServiceRegistryTest, a_default_of_the_wrong_type_is_found_when_the_service_is_loaded) {
  struct Wrong : Planned {
    using Planned::Planned;
    SERVICE_METHOD(go, (times = "two"));
    void go(int) {}
  };
  node.services.offer(
      "a", std::make_unique<PlannedInstance>("a", std::make_unique<Wrong>("a1", Planned::Plan{}, node.events),
                                             "in_process", false));
  node.executor.run_ready();
  EXPECT_EQ(node.status("a"), "failed");
  EXPECT_EQ(node.reason("a"), "go: the default of times is invalid: expected integer, got string");
  EXPECT_EQ(node.events, Events{"destroy a1"});
}

TEST_F(ServiceRegistryTest, a_call_waits_through_all_steps_of_loading_a_service) {
  node.services.report_step("a", "compile");
  FakeCall call;
  node.rpc.call(FakeNode::request("a/version"), call);
  node.services.report_step("a", "load");
  node.executor.run_ready();
  node.offer("a", "a1");
  EXPECT_EQ(call.response, R"(ok "a1")");
}

}  // namespace
}  // namespace p2p
