#include "registry/call_runner.hpp"

#include <gtest/gtest.h>

#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// Suspends until the test opens it and ignores cancellation, like an uncooperative method.
struct Gate {
  std::coroutine_handle<> waiter;
  [[nodiscard]] bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> handle) noexcept { waiter = handle; }
  void await_resume() const noexcept {}
  void open() { std::exchange(waiter, {}).resume(); }
};

struct Callee : BaseService {
  SERVICE_METHOD(who, ());
  Task<Value> who() {
    const Context& ctx = co_await this_call();
    co_return Value{{"user", ctx.caller.user},          {"role", role_name(ctx.caller.role)},
                    {"node", ctx.caller.node},          {"trace", ctx.trace_id()},
                    {"traceparent", ctx.traceparent()}, {"deadline", ctx.deadline_ns},
                    {"depth", int{ctx.depth}},          {"service", ctx.on_behalf_of_service()}};
  }
  SERVICE_METHOD(nap, ());
  Task<int> nap() {
    co_await sleep(time);
    co_return 1;
  }
  SERVICE_METHOD(stuck, (), timeout = 1);
  Task<int> stuck() {
    co_await gate;
    co_return 7;
  }
  SERVICE_METHOD(throws, (), timeout = 600);
  Task<> throws() {
    co_await sleep(time);
    throw Error(Errc::conflict, "no", Value{{"x", 1}});
  }
  SERVICE_METHOD(reboot, (password, delay = 0), role = "admin", secret = "password");
  Task<> reboot(std::string, int) { co_return; }

  Gate gate;
  Duration time = 1_s;
};

/// Calls other services; each method stores the outcome in `seen`.
struct NestedCaller : BaseService {
  SERVICE_METHOD(ask, (method));
  Task<Value> ask(std::string method) { co_return co_await proxy["callee"][method](); }
  SERVICE_METHOD(ask_as_service, (method));
  Task<Value> ask_as_service(std::string method) {
    co_return co_await proxy.as_service()["callee"][method]();
  }
  SERVICE_METHOD(ask_briefly, (method), timeout = 60);
  Task<> ask_briefly(std::string method) {
    const auto outcome = co_await proxy["callee"][method].timeout(100_ms)().outcome();
    seen = text_of(outcome);
  }
  SERVICE_METHOD(ask_long, (method), timeout = 60);
  Task<> ask_long(std::string method) { seen = text_of(co_await proxy["callee"][method]().outcome()); }
  SERVICE_METHOD(ask_again_and_again, (), timeout = 1);
  Task<> ask_again_and_again() {
    for (tries = 1; tries < 1000; ++tries) (void)co_await proxy["callee"]["stuck"]().outcome();
  }
  SERVICE_METHOD(reboot, (password));
  Task<> reboot(std::string password) { (void)co_await proxy["callee"]["reboot"]("password"_a = password); }
  SERVICE_METHOD(positional, ());
  Task<Value> positional() { co_return co_await proxy["callee"]["reboot"](Value::array({"x", "wrong", 3})); }
  SERVICE_METHOD(scalar, ());
  Task<Value> scalar() { co_return co_await proxy["callee"]["who"](Value(5)); }

  std::string seen;
  int tries = 0;
};

/// Two of these call each other endlessly.
struct Ring : BaseService {
  explicit Ring(std::string next) : other(std::move(next)) {}
  SERVICE_METHOD(round, ());
  Task<Value> round() {
    deepest = (co_await this_call()).depth;
    co_return co_await proxy[other]["round"]();
  }
  std::string other;
  int deepest = 0;
};

struct CallRunnerTest : testing::Test {
  CallRecord* start(std::string_view method, Value params = {}, std::chrono::nanoseconds timeout = 0ns) {
    return node.start(service.method(method), receiver, std::move(params), timeout);
  }
  CallRecord* start_callee(std::string_view method) { return node.start(callee.method(method), receiver); }
  Value method_params(std::string_view method) { return Value{{"method", method}}; }
  [[nodiscard]] std::int64_t pins() {
    return service.generation().pins().sum() + callee.generation().pins().sum();
  }
  [[nodiscard]] std::int64_t now_ns() const { return node.clock.now().time_since_epoch().count(); }

  FakeNode node;
  FakeService<Callee> callee{node.registry, node.runner, node.log, "callee"};
  FakeService<NestedCaller> service{node.registry, node.runner, node.log, "asker"};
  FakeReceiver receiver;
};

TEST_F(CallRunnerTest, a_call_that_never_waits_completes_synchronously) {
  EXPECT_EQ(start("ask", method_params("who")), nullptr);
  EXPECT_EQ(receiver.responses, 1);
  EXPECT_EQ(pins(), 0);
  EXPECT_EQ(node.stats.running(), 0u);
  EXPECT_EQ(node.stats.succeeded(), 2u);
}

TEST_F(CallRunnerTest, nested_calls_inherit_identity_trace_and_deadline) {
  start("ask", method_params("who"), 3s);
  const Value& identity = receiver.value;
  EXPECT_EQ(identity["user"], Value("alice"));
  EXPECT_EQ(identity["role"], Value("admin"));
  EXPECT_EQ(identity["node"], Value("node-1"));
  EXPECT_EQ(identity["trace"], Value("0123456789abcdeffedcba9876543210"));
  EXPECT_EQ(identity["traceparent"], Value("00-0123456789abcdeffedcba9876543210-0000000000000077-01"));
  EXPECT_EQ(identity["depth"], Value(1));
  EXPECT_EQ(identity["service"], Value(""));
  EXPECT_EQ(identity["deadline"].as_int(), now_ns() + 3'000'000'000);
}

TEST_F(CallRunnerTest, as_service_uses_the_identity_of_the_service_only) {
  start("ask_as_service", method_params("who"));
  EXPECT_EQ(receiver.value["user"], Value("service:asker@node-1"));
  EXPECT_EQ(receiver.value["service"], Value("service:asker@node-1"));
  EXPECT_EQ(receiver.value["role"], Value("operator"));
  EXPECT_EQ(receiver.value["trace"], Value("0123456789abcdeffedcba9876543210"));
  start("ask_as_service", method_params("reboot"));
  EXPECT_EQ(receiver.response,
            "forbidden: callee/reboot needs role admin, service:asker@node-1 has operator");
}

TEST_F(CallRunnerTest, a_viewer_cannot_reach_an_admin_method_through_a_service) {
  CallRequest request = FakeNode::request("asker/reboot", Value{{"password", "x"}}, Role::viewer);
  node.runner.start(service.method("reboot"), std::move(request), receiver);
  EXPECT_EQ(receiver.response, "forbidden: callee/reboot needs role admin, alice has viewer");
  EXPECT_EQ(node.audit.refusals, std::vector<std::string>{"callee/reboot for alice: role"});
  EXPECT_TRUE(node.audit.calls.empty());
}

TEST_F(CallRunnerTest, a_nested_admin_call_is_recorded_for_the_user_with_secrets_masked) {
  start("reboot", Value{{"password", "hunter2"}});
  ASSERT_EQ(node.audit.calls.size(), 1u);
  const AuditedCall& call = node.audit.calls[0];
  EXPECT_EQ(call.caller->subject, "alice");
  EXPECT_EQ(call.path, "callee/reboot");
  EXPECT_EQ(call.params, (Value{{"password", "***"}}));
  EXPECT_EQ(call.outcome, "ok");
  EXPECT_EQ(call.trace, (TraceId{0x0123456789abcdef, 0xfedcba9876543210}));
}

TEST_F(CallRunnerTest, a_nested_admin_call_waits_for_the_record_of_its_start) {
  node.audit.delays_starts = true;
  start("reboot", Value{{"password", "hunter2"}});
  EXPECT_EQ(node.audit.starts.at(0).params, (Value{{"password", "***"}}));
  EXPECT_TRUE(node.audit.calls.empty());
  node.audit.finish_writes(true);
  EXPECT_EQ(node.audit.calls.at(0).outcome, "ok");
  start("reboot", Value{{"password", "hunter2"}});
  node.audit.finish_writes(false);
  EXPECT_TRUE(receiver.response.starts_with("audit_unavailable: ")) << receiver.response;
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(CallRunnerTest, a_nested_admin_call_is_refused_while_the_audit_log_cannot_be_written) {
  node.audit.is_writable = false;
  start("reboot", Value{{"password", "x"}});
  EXPECT_EQ(receiver.response,
            "audit_unavailable: the audit log cannot be written; admin methods are refused until it is "
            "writable again");
}

TEST_F(CallRunnerTest, positional_arguments_are_checked_against_the_parameters) {
  start("positional");
  EXPECT_EQ(receiver.response, "invalid_params: takes 2 parameters, got 3");
  start("scalar");
  EXPECT_EQ(receiver.response, "invalid_params: parameters must be an object or an array, not integer");
}

TEST_F(CallRunnerTest, unknown_names_are_answered_with_the_nearest) {
  start("ask", method_params("wo"));
  EXPECT_EQ(receiver.response, "method_not_found: no method callee/wo");
  EXPECT_EQ(start("ask", method_params(std::string(70, 'n'))), nullptr);
  EXPECT_TRUE(receiver.response.starts_with("method_not_found: no method callee/nnn"));
}

TEST_F(CallRunnerTest, mutual_recursion_ends_at_a_depth_of_32) {
  FakeService<Ring> a(node.registry, node.runner, node.log, "a", "b"),
      b(node.registry, node.runner, node.log, "b", "a");
  node.start(a.method("round"), receiver);
  EXPECT_TRUE(receiver.response.starts_with("invalid_request: more than 32 nested calls"))
      << receiver.response;
  EXPECT_EQ(a.object().deepest, 32);
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(CallRunnerTest, the_depth_of_the_request_is_included) {
  CallRequest request = FakeNode::request("asker/ask", method_params("who"), Role::admin);
  request.options.depth = 32;
  node.runner.start(service.method("ask"), std::move(request), receiver);
  EXPECT_TRUE(receiver.response.starts_with("invalid_request: ")) << receiver.response;
  request = FakeNode::request("asker/ask", method_params("who"), Role::admin);
  request.options.depth = 255;
  node.runner.start(service.method("ask"), std::move(request), receiver);
  EXPECT_TRUE(receiver.response.starts_with("invalid_request: ")) << receiver.response;
}

TEST_F(CallRunnerTest, the_caller_gets_a_timeout_on_time_even_if_the_method_runs_on) {
  const Instant begin = node.clock.now();
  ASSERT_NE(start_callee("stuck"), nullptr);
  ASSERT_TRUE(node.executor.advance_until([&] { return receiver.responses > 0; }, 5s));
  EXPECT_EQ(receiver.response, "timeout: callee/stuck did not return before its deadline");
  EXPECT_GE(node.clock.now() - begin, 1s);
  EXPECT_LE(node.clock.now() - begin, 1s + 100ms);
  EXPECT_EQ(node.stats.running(), 1u);
  EXPECT_EQ(pins(), 1);
  EXPECT_EQ(node.stats.abandoned_by_deadline(), 1u);

  callee.object().gate.open();  // the late result is dropped
  EXPECT_EQ(receiver.responses, 1);
  EXPECT_EQ(node.stats.running(), 0u);
  EXPECT_EQ(pins(), 0);
}

TEST_F(CallRunnerTest, a_timeout_of_a_nested_call_resumes_the_caller_even_if_the_method_runs_on) {
  start("ask_briefly", method_params("stuck"));
  node.executor.advance(200ms);
  EXPECT_EQ(service.object().seen, "timeout: callee/stuck did not return before its deadline");
  EXPECT_EQ(receiver.response, "ok null");
  EXPECT_EQ(callee.generation().pins().sum(), 1);
  callee.object().gate.open();
  EXPECT_EQ(pins(), 0);
}

TEST_F(CallRunnerTest, a_nested_call_has_the_shorter_of_its_timeout_and_the_remaining_time) {
  callee.object().time = 1_min;
  start("ask_briefly", method_params("nap"), 50ms);
  node.executor.advance(1s);
  EXPECT_EQ(receiver.response, "timeout: asker/ask_briefly did not return before its deadline");
  EXPECT_EQ(pins(), 0);
}

TEST_F(CallRunnerTest, a_service_that_retries_forever_after_its_deadline_does_not_block_the_loop) {
  start("ask_again_and_again");
  node.clock.advance(1100ms);
  for (int turn = 1; turn <= 20; ++turn) {
    node.executor.turn();
    EXPECT_EQ(receiver.responses, 1);
    EXPECT_LE(service.object().tries, turn + 1);
  }
  node.executor.run_ready();
  callee.object().gate.open();
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(CallRunnerTest, cancelling_completes_the_call_at_once_and_the_method_soon) {
  CallRecord* record = start("ask", method_params("nap"));
  ASSERT_NE(record, nullptr);
  node.runner.cancel(*record, Errc::cancelled);
  EXPECT_EQ(receiver.response, "cancelled: the caller disconnected");
  EXPECT_EQ(node.stats.running(), 2u);
  node.executor.run_ready();
  EXPECT_EQ(node.stats.running(), 0u);
  EXPECT_EQ(receiver.responses, 1);
  EXPECT_EQ(pins(), 0);
  EXPECT_EQ(node.stats.abandoned_by_caller(), 1u);
}

TEST_F(CallRunnerTest, a_cancelled_caller_does_not_wait_for_a_method_that_runs_on) {
  CallRecord* record = start("ask_long", method_params("stuck"));
  ASSERT_NE(record, nullptr);
  node.runner.cancel(*record, Errc::cancelled);
  node.executor.run_ready();
  EXPECT_EQ(service.object().seen, "cancelled: the call was cancelled");
  EXPECT_EQ(service.generation().pins().sum(), 0);
  EXPECT_EQ(callee.generation().pins().sum(), 1);
  callee.object().gate.open();
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(CallRunnerTest, a_method_abandoned_at_its_deadline_can_still_read_its_caller) {
  struct Slow : BaseService {
    SERVICE_METHOD(slow, (), timeout = 1);
    Task<> slow() {
      const Context& ctx = co_await this_call();
      co_await gate;
      user = ctx.caller.user;
    }
    SERVICE_METHOD(outer, (), timeout = 1);
    Task<> outer() { (void)co_await proxy["slow"]["slow"](); }
    Gate gate;
    std::string user;
  };
  FakeService<Slow> slow(node.registry, node.runner, node.log, "slow");
  node.start(slow.method("outer"), receiver);
  node.executor.advance(2s);
  EXPECT_EQ(receiver.responses, 1);
  slow.object().gate.open();
  EXPECT_EQ(slow.object().user, "alice");
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(CallRunnerTest, other_threads_can_read_which_method_a_loop_runs_and_for_whom) {
  struct Busy : BaseService {
    SERVICE_METHOD(busy, ());
    Task<> busy() {
      if (const auto now = work->sample()) seen = now->text + " for " + now->user;
      co_await sleep(1_s);
    }
    const RunningWork* work = nullptr;
    std::string seen;
  };
  FakeService<Busy> busy(node.registry, node.runner, node.log, "busy");
  busy.object().work = &node.runner.work();
  node.start(busy.method("busy"), receiver);
  EXPECT_EQ(busy.object().seen, "busy/busy for alice");
  EXPECT_FALSE(node.runner.work().sample()) << "it sleeps";
  node.executor.advance(1s);
  EXPECT_EQ(receiver.responses, 1);
}

TEST_F(CallRunnerTest, cancelling_the_calls_of_one_generation_does_not_affect_others) {
  FakeReceiver other;
  start("ask", method_params("nap"));
  node.start(callee.method("nap"), other);
  node.runner.cancel_calls_of(service.generation());
  node.executor.run_ready();
  EXPECT_TRUE(receiver.response.starts_with("cancelled: ")) << receiver.response;
  EXPECT_EQ(other.responses, 0);
  node.runner.fail_all();
  EXPECT_TRUE(other.response.starts_with("draining: ")) << other.response;
  node.executor.run_ready();
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(CallRunnerTest, errors_of_a_nested_call_arrive_complete) {
  callee.object().time = 0_s;
  start("ask", method_params("throws"));
  node.executor.run_ready();
  EXPECT_EQ(receiver.response, "conflict: no");
}

TEST_F(CallRunnerTest, no_timer_is_set_when_no_call_runs) {
  start("ask", method_params("who"));
  node.executor.advance(1s);
  EXPECT_EQ(node.executor.timers(), 0u);
}

// ---------------------------------------------------------------- services that are not running

TEST_F(CallRunnerTest, a_call_waits_for_a_starting_service_and_runs_when_it_does) {
  callee.publish(ServiceStatus::starting);
  start("ask", method_params("who"));
  node.executor.advance(1900ms);
  EXPECT_EQ(receiver.responses, 0);
  callee.publish(ServiceStatus::running);
  node.executor.run_ready();
  EXPECT_EQ(receiver.value["user"], Value("alice"));
}

TEST_F(CallRunnerTest, the_wait_is_limited_to_two_seconds_for_all_steps_of_the_start) {
  const Instant begin = node.clock.now();
  callee.publish(ServiceStatus::starting, "is starting (compile)");
  start("ask", method_params("who"));
  for (int i = 0; i < 30 && receiver.responses == 0; ++i) {
    node.executor.advance(100ms);
    callee.publish(ServiceStatus::starting, "is starting (initialize)");
    node.executor.run_ready();
  }
  EXPECT_EQ(receiver.response, "unavailable: service callee is starting (initialize)");
  EXPECT_EQ(node.clock.now() - begin, 2s);
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(CallRunnerTest, the_wait_ends_at_the_deadline_of_the_call) {
  callee.publish(ServiceStatus::starting);
  start("ask_briefly", method_params("who"));
  node.executor.advance(150ms);
  EXPECT_EQ(service.object().seen, "unavailable: service callee is starting");
}

TEST_F(CallRunnerTest, the_wait_ends_when_the_call_is_cancelled) {
  callee.publish(ServiceStatus::starting);
  CallRecord* record = start("ask", method_params("who"));
  node.runner.cancel(*record, Errc::cancelled);
  node.executor.run_ready();
  EXPECT_EQ(node.stats.running(), 0u);
  node.executor.advance(1s);
  EXPECT_EQ(node.executor.timers(), 0u);
}

TEST_F(CallRunnerTest, calls_to_a_stopping_or_failed_service_fail_at_once) {
  callee.publish(ServiceStatus::stopping);
  start("ask", method_params("who"));
  EXPECT_EQ(receiver.response, "draining: service callee is stopping");
  callee.publish(ServiceStatus::failed, "is not running: compile: x");
  start("ask", method_params("who"));
  EXPECT_EQ(receiver.response, "unavailable: service callee is not running: compile: x");
  callee.withdraw();
  start("ask", method_params("who"));
  EXPECT_EQ(receiver.response, "service_not_found: no service callee");
}

}  // namespace
}  // namespace p2p
