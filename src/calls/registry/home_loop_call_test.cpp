// Two loops, each run by the test: what a side loop runs itself, and what it sends to the home loop.
#include "registry/home_loop_call.hpp"

#include <optional>

#include <gtest/gtest.h>
#include <p2p/service.hpp>

#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// May only run on the home loop, except for `here`.
struct HomeLoopStore : BaseService {
  SERVICE_METHOD(who, ());
  Task<Value> who() {
    ++runs;
    const Context& ctx = co_await this_call();
    co_return Value{{"user", ctx.caller.user},
                    {"role", role_name(ctx.caller.role)},
                    {"node", ctx.caller.node},
                    {"trace", ctx.trace_id()},
                    {"deadline", ctx.deadline_ns},
                    {"depth", int{ctx.depth}},
                    {"service", ctx.on_behalf_of_service()}};
  }
  SERVICE_METHOD(add, (a, b));
  int add(int a, int b) { return a + b; }
  SERVICE_METHOD(fails, ());
  void fails() { throw Error(Errc::conflict, "no", Value{{"x", 1}}); }
  SERVICE_METHOD(nap, (), timeout = 600);
  Task<> nap() {
    ++begun;
    try {
      co_await sleep(100_s);
    } catch (const Error& error) {
      ended = errc_name(error.code());
      throw;
    }
  }
  SERVICE_METHOD(reboot, (password), role = "admin", secret = "password");
  void reboot(std::string) {}
  SERVICE_METHOD(here, (), threadsafe = true);
  int here() { return 5; }

  int runs = 0, begun = 0;
  std::string ended;
};

struct HomeLoopCaller : BaseService {
  SERVICE_METHOD(ask, (method), public = true, threadsafe = true, timeout = 600);
  Task<Value> ask(std::string method) { co_return co_await proxy["store"][method](); }
  SERVICE_METHOD(ask_briefly, (method), threadsafe = true);
  Task<std::string> ask_briefly(std::string method) {
    co_return text_of(co_await proxy["store"][method].timeout(1_s)().outcome());
  }
  SERVICE_METHOD(ask_as_service, (method), threadsafe = true);
  Task<Value> ask_as_service(std::string method) { co_return co_await proxy.as_service()["store"][method](); }
  SERVICE_METHOD(sum, (), threadsafe = true);
  Task<Value> sum() { co_return co_await proxy["store"]["add"]("a"_a = 3, "b"_a = 4); }
  SERVICE_METHOD(many, (count), threadsafe = true);
  Task<int> many(int count) {
    int total = 0;
    for (int i = 0; i < count; ++i)
      total += static_cast<int>((co_await proxy["store"]["add"]("a"_a = i, "b"_a = 0)).as_int());
    co_return total;
  }
  SERVICE_METHOD(unwilling, (), threadsafe = true);
  Task<> unwilling() {
    for (tries = 1; tries < 5; ++tries) {
      const auto outcome = co_await proxy["store"]["nap"]().outcome();
      seen = outcome ? "ok" : std::string(errc_name(outcome.error().code()));
    }
  }
  SERVICE_METHOD(not_for_sides, (), public = true);
  void not_for_sides() {}

  int tries = 0;
  std::string seen;
};

struct HomeLoopCallTest : testing::Test {
  CallRecord* start(std::string_view method, Value params = {}, Role role = Role::operator_,
                    std::chrono::nanoseconds timeout = 0ns) {
    CallRequest request = FakeNode::request(service.method(method).path, std::move(params), role);
    request.options.timeout_ns = timeout.count();
    return side.runner.start(service.method(method), std::move(request), receiver);
  }
  static Value of(std::string_view method) { return Value{{"method", method}}; }
  void turn() { side.run_ready(node); }
  [[nodiscard]] std::int64_t pins() {
    return service.generation().pins().sum() + store.generation().pins().sum();
  }
  void expect_rest() {
    EXPECT_EQ(pins(), 0);
    EXPECT_EQ(node.table.running(), 0u);
    EXPECT_EQ(service.runtime().waiting() + store.runtime().waiting(), 0);
  }

  FakeNode node{1024, 256, 2};
  FakeSideLoop side{node};
  FakeService<HomeLoopStore> store{node.registry, node.runner, node.log, "store"};
  FakeService<HomeLoopCaller> service{node.registry, node.runner, node.log, "asker"};
  FakeReceiver receiver;
};

TEST_F(HomeLoopCallTest, a_threadsafe_method_calls_another_one_directly_on_its_own_loop) {
  node.executor.run_ready();
  side.executor.run_ready();
  EXPECT_EQ(start("ask", of("here")), nullptr) << "it has ended inside";
  EXPECT_EQ(receiver.response, "ok 5");
  EXPECT_EQ(node.executor.posted(), 0u);
  EXPECT_EQ(node.table.loop(1).succeeded(), 2u);
  expect_rest();
}

TEST_F(HomeLoopCallTest, other_methods_are_called_on_the_home_loop_and_return_to_the_caller) {
  start("ask", of("who"), Role::viewer);
  side.executor.run_ready();
  EXPECT_EQ(store.object().runs, 0) << "not before the home loop turns";
  start("sum");
  node.executor.run_ready();
  EXPECT_EQ(store.object().runs, 0) << "`who` needs role operator, `sum` does not";
  EXPECT_EQ(receiver.responses, 0) << "the caller resumes only on its own loop";
  side.executor.run_ready();
  EXPECT_EQ(receiver.responses, 2);
  EXPECT_EQ(receiver.response, "ok 7");
  EXPECT_EQ(node.table.loop(0).succeeded(), 1u);
  EXPECT_EQ(node.table.loop(1).succeeded(), 1u);
  expect_rest();
}

TEST_F(HomeLoopCallTest, identity_trace_deadline_and_depth_are_passed_on) {
  start("ask", of("who"), Role::operator_, 3s);
  const std::int64_t started = node.clock.now().time_since_epoch().count();
  node.clock.advance(1s);
  turn();
  const Value& identity = receiver.value;
  EXPECT_EQ(identity["user"], Value("alice"));
  EXPECT_EQ(identity["role"], Value("operator"));
  EXPECT_EQ(identity["node"], Value("node-1"));
  EXPECT_EQ(identity["trace"], Value("0123456789abcdeffedcba9876543210"));
  EXPECT_EQ(identity["depth"], Value(1));
  EXPECT_EQ(identity["service"], Value(""));
  EXPECT_EQ(identity["deadline"].as_int(), started + 3'000'000'000);
}

TEST_F(HomeLoopCallTest, as_service_uses_the_identity_of_the_service) {
  start("ask_as_service", of("who"), Role::admin);
  turn();
  EXPECT_EQ(receiver.value["user"], Value("service:asker@node-1"));
  EXPECT_EQ(receiver.value["service"], Value("service:asker@node-1"));
  EXPECT_EQ(receiver.value["role"], Value("operator"));
}

TEST_F(HomeLoopCallTest, errors_are_returned_unchanged) {
  start("ask", of("fails"));
  turn();
  EXPECT_EQ(receiver.response, "conflict: no");
  start("ask", of("nope"));
  turn();
  EXPECT_TRUE(receiver.response.starts_with("method_not_found: no method store/nope")) << receiver.response;
  store.withdraw();
  start("ask", of("who"));
  turn();
  EXPECT_TRUE(receiver.response.starts_with("service_not_found: no service store")) << receiver.response;
  expect_rest();
}

TEST_F(HomeLoopCallTest, the_home_loop_checks_roles_and_writes_audit_records) {
  start("ask", of("reboot"), Role::operator_);
  turn();
  EXPECT_EQ(receiver.response, "forbidden: store/reboot needs role admin, alice has operator");
  EXPECT_EQ(node.audit.refusals, std::vector<std::string>{"store/reboot for alice: role"});
  start("ask", of("reboot"), Role::admin);
  turn();
  ASSERT_EQ(node.audit.calls.size(), 1u) << "a call that is refused for its parameters, too";
  EXPECT_EQ(node.audit.calls[0].caller->subject, "alice");
  EXPECT_EQ(node.audit.calls[0].path, "store/reboot");
}

TEST_F(HomeLoopCallTest, a_call_waits_for_a_starting_service) {
  store.publish(ServiceStatus::starting);
  start("sum");
  turn();
  EXPECT_EQ(receiver.responses, 0);
  store.publish(ServiceStatus::running);
  turn();
  EXPECT_EQ(receiver.response, "ok 7");
}

TEST_F(HomeLoopCallTest, a_deadline_is_kept_though_the_home_loop_hangs) {
  start("ask_briefly", of("nap"));
  side.executor.advance(1100ms);
  EXPECT_EQ(receiver.response, R"(ok "timeout: store/nap did not return before its deadline")");
  turn();
  EXPECT_EQ(node.table.loop(0).running(), 0u) << "what comes to the home loop late does not begin";
  EXPECT_EQ(store.object().begun, 0);
  expect_rest();
}

TEST_F(HomeLoopCallTest, a_deadline_cancels_the_method_on_the_home_loop) {
  start("ask_briefly", of("nap"));
  turn();
  EXPECT_EQ(store.runtime().waiting(), 1);
  side.executor.advance(1100ms);
  turn();
  EXPECT_EQ(receiver.responses, 1);
  EXPECT_EQ(store.object().ended, "timeout");
  expect_rest();
}

TEST_F(HomeLoopCallTest, cancelling_ends_caller_and_method) {
  CallRecord* record = start("ask", of("nap"));
  turn();
  side.runner.cancel(*record, Errc::cancelled);
  EXPECT_EQ(receiver.response, "cancelled: the caller disconnected");
  turn();
  EXPECT_EQ(store.object().ended, "cancelled");
  expect_rest();
}

TEST_F(HomeLoopCallTest, cancelling_before_the_home_loop_has_turned_does_not_wait_for_it) {
  CallRecord* record = start("ask", of("nap"));
  side.runner.cancel(*record, Errc::cancelled);
  turn();
  EXPECT_EQ(receiver.responses, 1);
  EXPECT_EQ(store.object().begun, 0) << "a call without waiters does not start";
  expect_rest();
}

TEST_F(HomeLoopCallTest, a_cancelled_method_that_calls_again_gets_the_same_error_each_time) {
  CallRecord* record = start("unwilling");
  turn();
  side.runner.cancel(*record, Errc::cancelled);
  turn();
  EXPECT_EQ(service.object().tries, 5);
  EXPECT_EQ(service.object().seen, "cancelled");
  expect_rest();
}

TEST_F(HomeLoopCallTest, stopping_the_node_cancels_calls_between_loops) {
  start("ask", of("nap"));
  turn();
  side.runner.fail_all();
  turn();
  EXPECT_EQ(receiver.response, "draining: asker/ask was cancelled: the node is stopping");
  EXPECT_EQ(store.object().ended, "cancelled");
  expect_rest();
}

TEST_F(HomeLoopCallTest, each_loop_counts_the_call_and_pins_its_generation) {
  start("ask", of("nap"));
  turn();
  EXPECT_EQ(service.generation().pins().sum(), 1);
  EXPECT_EQ(store.generation().pins().sum(), 1);
  EXPECT_EQ(node.table.loop(0).running(), 1u);
  EXPECT_EQ(node.table.loop(1).running(), 1u);
  node.runner.cancel_calls_of(store.generation());
  turn();
  EXPECT_EQ(receiver.response, "cancelled: the call was cancelled");
  expect_rest();
}

TEST_F(HomeLoopCallTest, one_method_can_make_many_calls_in_a_row) {
  start("many", Value{{"count", 100}});
  turn();
  EXPECT_EQ(receiver.response, "ok 4950");
  expect_rest();
}

TEST_F(HomeLoopCallTest, calls_over_the_limit_between_loops_fail_at_once_until_others_have_ended) {
  std::vector<FakeReceiver> waiting(OutstandingCalls::max_calls);
  for (FakeReceiver& call : waiting)
    side.runner.start(service.method("sum"), FakeNode::request("asker/sum", {}, Role::operator_), call);
  start("sum");
  EXPECT_EQ(receiver.response,
            "overloaded: too many calls on this node are waiting for a result; retry in a second");
  turn();
  for (const FakeReceiver& call : waiting) ASSERT_EQ(call.response, "ok 7");
  start("sum");
  turn();
  EXPECT_EQ(receiver.response, "ok 7");
  expect_rest();
}

TEST_F(HomeLoopCallTest, a_side_loop_runs_only_threadsafe_methods) {
  EXPECT_TRUE(side.rpc.may_run({"asker", "ask"}));
  EXPECT_FALSE(side.rpc.may_run({"asker", "not_for_sides"}));
  EXPECT_FALSE(side.rpc.may_run({"asker", "nope"}));
  EXPECT_TRUE(node.rpc.may_run({"asker", "not_for_sides"}));
  FakeCall call;
  side.rpc.call(FakeNode::request("asker/not_for_sides", {}, Role::admin), call);
  EXPECT_EQ(call.response,
            "internal: asker/not_for_sides was not run: it reached the wrong thread, which is a bug in the "
            "node; please report it");
}

TEST_F(HomeLoopCallTest, the_home_loop_runs_threadsafe_methods_as_any_other) {
  FakeCall call;
  node.rpc.call(FakeNode::request("asker/ask", of("who"), Role::operator_), call);
  EXPECT_EQ(call.responses, 1);
  EXPECT_EQ(store.object().runs, 1);
}

TEST_F(HomeLoopCallTest, a_signal_resumes_the_call_on_its_own_loop) {
  struct Waits : BaseService {
    SERVICE_METHOD(wait, (), threadsafe = true);
    Task<int> wait() {
      co_await *signal;
      co_return 1;
    }
    std::optional<Signal> signal;
  };
  FakeService<Waits> waits(node.registry, node.runner, node.log, "waits");
  waits.object().signal.emplace(waits.object());
  side.runner.start(waits.method("wait"), FakeNode::request("waits/wait", {}, Role::operator_), receiver);
  waits.object().signal->set();
  node.executor.run_ready();
  EXPECT_EQ(receiver.responses, 0);
  side.executor.run_ready();
  EXPECT_EQ(receiver.response, "ok 1");
}

}  // namespace
}  // namespace p2p
