#include "registry/rpc_methods.hpp"

#include <gtest/gtest.h>

#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct RpcSample : BaseService {
  SERVICE_METHOD(echo, (text, times = 2), public = true, role = "viewer");
  Task<std::string> echo(std::string text, int times) {
    std::string all;
    for (int i = 0; i < times; ++i) all += text;
    co_return all;
  }
  SERVICE_METHOD(slow, (), public = true, role = "viewer", timeout = 5);
  Task<int> slow() {
    co_await sleep(1_s);
    co_return 1;
  }
  SERVICE_METHOD(nap, (), public = true, role = "viewer");
  Task<int> nap() {
    co_await sleep(10_s);
    co_return 1;
  }
  SERVICE_METHOD(doze, (), public = true, role = "viewer", timeout = 5);
  Task<int> doze() {
    co_await sleep(10_s);
    co_return 1;
  }
  SERVICE_METHOD(work, (key, name), public = true, secret = "key");
  Task<int> work(std::string, std::string) { co_return 2; }
  SERVICE_METHOD(reboot, (password = ""), public = true, role = "admin", secret = "password");
  Task<int> reboot(std::string) {
    ++reboots;
    co_return 3;
  }
  SERVICE_METHOD(ticks, (to), public = true, role = "viewer", stream = true);
  Stream<int> ticks(int to) {
    for (int i = 1; i <= to; ++i) {
      co_yield i;
      co_await sleep(1_s);
    }
  }
  SERVICE_METHOD(purge, (key = ""), public = true, role = "admin", stream = true, secret = "key");
  Stream<int> purge(std::string) {
    co_yield 1;
    co_await sleep(1_s);
    co_yield 2;
  }
  SERVICE_METHOD(hidden, (), role = "viewer");
  Task<int> hidden() { co_return 4; }
  SERVICE_METHOD(start, (), public = true, role = "viewer");
  Task<> start() { co_return; }
  Task<> undeclared() { co_return; }

  int reboots = 0;
};

/// Takes items as soon as they are ready.
class ItemCall final : public RpcCall {
 public:
  explicit ItemCall(RPCMethods& rpc) : rpc_(rpc) { wants_items = true; }
  void on_result(Result<Value> result) override {
    ++responses;
    response = text_of(result);
  }
  void items_ready() override {
    Value item;
    while (rpc_.take_item(*this, item)) items += text_of(std::move(item)) + ' ';
  }
  [[nodiscard]] std::string peer() const override { return "127.0.0.1:4712"; }

  int responses = 0;
  std::string response, items;

 private:
  RPCMethods& rpc_;
};

struct RPCMethodsTest : testing::Test {
  std::string response_of(std::string_view path, Value params = {}, Role role = Role::viewer) {
    FakeCall fake_call;
    node.rpc.call(FakeNode::request(path, std::move(params), role), fake_call);
    EXPECT_EQ(fake_call.responses, 1) << path;
    return fake_call.response;
  }
  void begin(FakeCall& fake_call, std::string_view path, Role role = Role::viewer,
             std::chrono::nanoseconds timeout = 0ns) {
    CallRequest request = FakeNode::request(path, {}, role);
    request.options.timeout_ns = timeout.count();
    node.rpc.call(std::move(request), fake_call);
  }

  FakeNode node{3};
  FakeService<RpcSample> sample{node.registry, node.runner, node.log, "sample"};
  FakeCall call;
};

TEST_F(RPCMethodsTest, a_public_method_is_called_by_name_with_its_defaults) {
  EXPECT_EQ(response_of("sample/echo", Value{{"text", "ab"}}), R"(ok "abab")");
  EXPECT_EQ(response_of("sample.echo", Value{{"text", "ab"}, {"times", 3}}), R"(ok "ababab")");
  EXPECT_EQ(response_of("sample/echo", Value::array({"x", 4})), R"(ok "xxxx")");
}

TEST_F(RPCMethodsTest, while_draining_new_calls_are_refused_and_running_ones_finish) {
  FakeCall running, refused;
  begin(running, "sample/slow");
  node.rpc.set_draining(true);
  begin(refused, "sample/slow");
  EXPECT_EQ(refused.response, "draining: node " + node.runner.node_id() + " accepts no new calls");
  EXPECT_TRUE(response_of("sample/nope", Value::object()).starts_with("method_not_found"))
      << "it would be the same on every node";
  EXPECT_EQ(running.responses, 0);
  node.executor.advance(1s);
  EXPECT_EQ(running.response, "ok 1");
  node.rpc.set_draining(false);
  EXPECT_EQ(response_of("sample/echo", Value{{"text", "ab"}}), R"(ok "abab")");
}

TEST_F(RPCMethodsTest, changed_limits_apply_to_later_calls) {
  FakeCall first, second, third;
  begin(first, "sample/slow");
  node.rpc.set_limits({.in_flight = 1});
  begin(second, "sample/slow");
  EXPECT_EQ(second.response, "overloaded: this node is at its limit of 1 concurrent calls; retry later");
  EXPECT_EQ(first.responses, 0) << "what runs already goes on";
  node.rpc.set_limits({.in_flight = 2});
  begin(third, "sample/slow");
  EXPECT_EQ(third.responses, 0);
  node.executor.advance(1s);
  EXPECT_EQ(first.response, "ok 1");
  EXPECT_EQ(third.response, "ok 1");
}

TEST_F(RPCMethodsTest, a_method_without_a_timeout_has_that_of_the_node) {
  node.runner.set_default_timeout(2s);
  FakeCall silent, verbose_call;
  begin(silent, "sample/nap");
  begin(verbose_call, "sample/doze");
  node.executor.advance(3s);
  EXPECT_EQ(silent.response, "timeout: sample/nap did not return before its deadline");
  EXPECT_EQ(verbose_call.responses, 0) << "it has 5 s of its own";
  node.runner.set_default_timeout(20s);
  FakeCall later;
  begin(later, "sample/nap");
  node.executor.advance(15s);
  EXPECT_EQ(later.response, "ok 1");
}

TEST_F(RPCMethodsTest, internal_undeclared_and_unknown_methods_give_the_same_error) {
  EXPECT_EQ(response_of("sample/hidden", {}, Role::admin), "method_not_found: no method sample/hidden");
  EXPECT_EQ(response_of("sample/undeclared", {}, Role::admin),
            "method_not_found: no method sample/undeclared");
  EXPECT_EQ(response_of("sample/nothing", {}, Role::admin), "method_not_found: no method sample/nothing");
}

TEST_F(RPCMethodsTest, lifecycle_functions_cannot_be_called) {
  for (const std::string_view name : {"initialize", "cleanup"})
    EXPECT_EQ(response_of("sample/" + std::string(name), {}, Role::admin),
              "method_not_found: no method sample/" + std::string(name));
}

TEST_F(RPCMethodsTest, an_unknown_service_is_answered_with_the_nearest_name) {
  node.rpc.call(FakeNode::request("smaple/echo"), call);
  EXPECT_EQ(call.response, "service_not_found: no service smaple");
  EXPECT_EQ(call.error->detail()["hint"], Value("did you mean sample?"));
}

TEST_F(RPCMethodsTest, the_role_is_checked_before_the_parameters) {
  EXPECT_EQ(response_of("sample/work", Value{{"nonsense", 1}}, Role::viewer),
            "forbidden: sample/work needs role operator, this token has viewer");
  EXPECT_EQ(response_of("sample/work", {}, Role::none),
            "forbidden: sample/work needs role operator, this token has none");
  EXPECT_EQ(response_of("sample/work", {}, Role::node),
            "forbidden: sample/work needs role operator, this token has node");
  EXPECT_EQ(node.audit.refusals.front(), "sample/work for alice: role");
}

TEST_F(RPCMethodsTest, scopes_narrow_a_role) {
  auto caller = std::make_shared<Caller>();
  caller->subject = "bob";
  caller->role = Role::admin;
  caller->scopes = {{"rpc:sample/echo"}};
  CallRequest request = FakeNode::request("sample/reboot");
  request.caller = caller;
  node.rpc.call(std::move(request), call);
  EXPECT_EQ(call.response, "forbidden: the token lacks the scope rpc:sample/reboot");
  EXPECT_EQ(node.audit.refusals, std::vector<std::string>{"sample/reboot for bob: scope"});

  FakeCall allowed;
  request = FakeNode::request("sample/echo", Value{{"text", "x"}});
  request.caller = caller;
  node.rpc.call(std::move(request), allowed);
  EXPECT_EQ(allowed.response, R"(ok "xx")");
}

TEST_F(RPCMethodsTest, wrong_parameters_are_named_all_at_once) {
  node.rpc.call(FakeNode::request("sample/echo", Value{{"txt", 1}, {"times", "x"}}), call);
  EXPECT_EQ(call.error->code(), Errc::invalid_params);
  EXPECT_EQ(call.error->detail()["errors"].size(), 3u) << call.response;
}

TEST_F(RPCMethodsTest, the_number_of_concurrent_calls_is_limited) {
  FakeCall first, second, third, fourth;
  for (FakeCall* each : {&first, &second, &third}) begin(*each, "sample/slow");
  begin(fourth, "sample/slow");
  EXPECT_EQ(fourth.response, "overloaded: this node is at its limit of 3 concurrent calls; retry later");
  EXPECT_EQ(fourth.error->detail()["retry_after"], Value(1));
  node.executor.advance(1s);
  EXPECT_EQ(first.response, "ok 1");
  EXPECT_EQ(response_of("sample/echo", Value{{"text", "x"}}), R"(ok "xx")");
}

TEST_F(RPCMethodsTest, the_caller_can_shorten_but_not_extend_the_timeout) {
  begin(call, "sample/slow", Role::viewer, 500ms);
  node.executor.advance(600ms);
  EXPECT_EQ(call.response, "timeout: sample/slow did not return before its deadline");
}

TEST_F(RPCMethodsTest, a_cancelled_call_completes_at_once_and_only_once) {
  begin(call, "sample/slow");
  node.rpc.cancel(call);
  EXPECT_EQ(call.response, "cancelled: the caller disconnected");
  node.rpc.cancel(call);
  node.executor.advance(10s);
  EXPECT_EQ(call.responses, 1);
  EXPECT_EQ(node.stats.running(), 0u);
}

// ---------------------------------------------------------------- the audit log

TEST_F(RPCMethodsTest, calls_of_operator_methods_are_recorded_and_of_viewer_methods_not) {
  response_of("sample/echo", Value{{"text", "x"}});
  EXPECT_TRUE(node.audit.calls.empty());
  EXPECT_EQ(response_of("sample/work", Value{{"key", "s3cret"}, {"name", "n"}}, Role::operator_), "ok 2");
  ASSERT_EQ(node.audit.calls.size(), 1u);
  EXPECT_EQ(node.audit.calls[0].params, (Value{{"key", "***"}, {"name", "n"}}));
  EXPECT_EQ(node.audit.calls[0].outcome, "ok");
  EXPECT_EQ(node.audit.calls[0].peer, "127.0.0.1:4711");
  EXPECT_FALSE(node.audit.calls[0].shows_params);
  EXPECT_TRUE(node.audit.pending_writes.empty());
}

TEST_F(RPCMethodsTest, a_secret_is_masked_when_its_name_was_typed_in_another_case) {
  response_of("sample/work", Value{{"Key", "s3cret"}}, Role::operator_);
  EXPECT_EQ(node.audit.calls.at(0).params, (Value{{"Key", "***"}}));
}

TEST_F(RPCMethodsTest, secrets_are_masked_in_positional_parameters_too) {
  response_of("sample/work", Value::array({"s3cret", "n"}), Role::operator_);
  EXPECT_EQ(node.audit.calls[0].params, (Value{{"key", "***"}, {"name", "n"}}));
}

TEST_F(RPCMethodsTest, an_admin_method_runs_only_when_its_start_is_on_disk) {
  node.audit.delays_starts = true;
  begin(call, "sample/reboot", Role::admin);
  EXPECT_EQ(node.audit.starts.size(), 1u);
  EXPECT_EQ(sample.object().reboots, 0);
  node.audit.finish_writes(true);
  EXPECT_EQ(sample.object().reboots, 1);
  EXPECT_EQ(node.audit.calls.at(0).id, node.audit.starts.at(0).id);
  node.audit.finish_writes(true);
}

TEST_F(RPCMethodsTest, an_admin_method_does_not_run_when_its_start_cannot_be_recorded) {
  node.audit.delays_starts = true;
  begin(call, "sample/reboot", Role::admin);
  node.audit.finish_writes(false);
  node.audit.finish_writes(false);
  EXPECT_EQ(call.response,
            "audit_unavailable: the audit log cannot be written; admin methods are refused until it is "
            "writable again");
  EXPECT_EQ(sample.object().reboots, 0);
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(RPCMethodsTest, an_admin_call_that_is_cancelled_before_its_start_is_on_disk_never_runs) {
  node.audit.delays_starts = true;
  begin(call, "sample/reboot", Role::admin);
  node.rpc.cancel(call);
  node.audit.finish_writes(true);
  EXPECT_EQ(call.responses, 1);
  EXPECT_EQ(sample.object().reboots, 0);
  EXPECT_EQ(sample.generation().pins().sum(), 0);
}

TEST_F(RPCMethodsTest, the_start_of_an_operator_call_is_recorded_without_waiting) {
  node.audit.delays_starts = true;
  EXPECT_EQ(response_of("sample/work", Value{{"key", "k"}, {"name", "n"}}, Role::operator_), "ok 2");
  EXPECT_EQ(node.audit.starts.size(), 1u);
}

TEST_F(RPCMethodsTest, an_admin_call_completes_once_its_record_is_on_disk) {
  begin(call, "sample/reboot", Role::admin);
  EXPECT_EQ(sample.object().reboots, 1);
  EXPECT_EQ(call.responses, 0);
  EXPECT_TRUE(node.audit.calls.at(0).shows_params);
  node.audit.finish_writes(true);
  EXPECT_EQ(call.response, "ok 3");
  EXPECT_EQ(call.responses, 1);
}

TEST_F(RPCMethodsTest, an_admin_call_whose_record_cannot_be_written_says_so) {
  begin(call, "sample/reboot", Role::admin);
  node.audit.finish_writes(false);
  EXPECT_EQ(call.response, "audit_unavailable: the call ran, but the audit log could not be written");
}

TEST_F(RPCMethodsTest, admin_methods_are_refused_while_the_audit_log_cannot_be_written) {
  node.audit.is_writable = false;
  EXPECT_TRUE(response_of("sample/reboot", {}, Role::admin).starts_with("audit_unavailable: "));
  EXPECT_EQ(sample.object().reboots, 0);
  EXPECT_EQ(response_of("sample/echo", Value{{"text", "x"}}), R"(ok "xx")");
}

TEST_F(RPCMethodsTest, a_call_cancelled_while_its_record_is_written_completes_once) {
  auto gone = std::make_unique<FakeCall>();
  begin(*gone, "sample/reboot", Role::admin);
  node.rpc.cancel(*gone);
  EXPECT_EQ(gone->response, "cancelled: the caller disconnected");
  gone.reset();
  node.audit.finish_writes(true);
}

TEST_F(RPCMethodsTest, wrong_parameters_of_an_audited_call_are_recorded_with_their_outcome) {
  response_of("sample/work", {}, Role::operator_);
  EXPECT_EQ(node.audit.calls.at(0).outcome, "invalid_params");
}

// ---------------------------------------------------------------- services that are not running

TEST_F(RPCMethodsTest, items_of_a_stream_come_before_its_end) {
  ItemCall items(node.rpc);
  node.rpc.call(FakeNode::request("sample/ticks", Value{{"to", 2}}), items);
  EXPECT_EQ(items.items, "");  // never inside the call itself
  node.executor.run_ready();
  EXPECT_EQ(items.items, "ok 1 ");
  node.executor.advance(1s);
  EXPECT_EQ(items.items, "ok 1 ok 2 ");
  EXPECT_EQ(items.responses, 0);
  node.executor.advance(1s);
  EXPECT_EQ(items.response, "ok null");
  Value more;
  EXPECT_FALSE(node.rpc.take_item(items, more));
  EXPECT_EQ(items.responses, 1);
}

TEST_F(RPCMethodsTest, requesting_items_of_a_method_that_is_no_stream_returns_its_result) {
  ItemCall items(node.rpc);
  node.rpc.call(FakeNode::request("sample/slow"), items);
  Value item;
  EXPECT_FALSE(node.rpc.take_item(items, item));
  node.executor.advance(1s);
  EXPECT_EQ(items.response, "ok 1");
}

TEST_F(RPCMethodsTest, a_stream_is_recorded_once_and_completes_when_the_record_is_on_disk) {
  ItemCall items(node.rpc);
  node.rpc.call(FakeNode::request("sample/purge", Value{{"key", "x"}}, Role::admin), items);
  node.executor.advance(2s);
  EXPECT_EQ(items.items, "ok 1 ok 2 ");
  EXPECT_EQ(items.responses, 0);
  ASSERT_EQ(node.audit.calls.size(), 1u);
  EXPECT_EQ(node.audit.calls[0].params, (Value{{"key", "***"}}));
  EXPECT_EQ(node.audit.calls[0].outcome, "ok");
  node.audit.finish_writes(true);
  EXPECT_EQ(items.response, "ok null");
}

TEST_F(RPCMethodsTest, a_stream_whose_client_disconnects_is_recorded_as_cancelled) {
  ItemCall items(node.rpc);
  node.rpc.call(FakeNode::request("sample/purge", {}, Role::admin), items);
  node.executor.run_ready();
  node.rpc.cancel(items);
  ASSERT_EQ(node.audit.calls.size(), 1u);
  EXPECT_EQ(node.audit.calls[0].outcome, "cancelled");
  node.audit.finish_writes(true);
  EXPECT_EQ(items.response, "cancelled: the caller disconnected");
  node.executor.run_ready();
  EXPECT_EQ(node.stats.running(), 0u);
  EXPECT_EQ(sample.generation().pins().sum(), 0);
}

TEST_F(RPCMethodsTest, a_call_waits_for_a_starting_service_through_all_its_steps) {
  sample.publish(ServiceStatus::starting, "is starting (compile)");
  begin(call, "sample/slow");
  for (int i = 0; i < 5; ++i) {
    node.executor.advance(100ms);
    sample.publish(ServiceStatus::starting, "is starting (initialize)");
    node.executor.run_ready();
  }
  EXPECT_EQ(call.responses, 0);
  sample.publish(ServiceStatus::running);
  node.executor.advance(1s);
  EXPECT_EQ(call.response, "ok 1");
}

TEST_F(RPCMethodsTest, the_wait_for_a_starting_service_ends_after_two_seconds) {
  const Instant start = node.clock.now();
  sample.publish(ServiceStatus::starting, "is starting (compile)");
  begin(call, "sample/slow");
  for (int i = 0; i < 30 && call.responses == 0; ++i) {
    node.executor.advance(100ms);
    sample.publish(ServiceStatus::starting, "is starting (initialize)");
    node.executor.run_ready();
  }
  EXPECT_EQ(call.response, "unavailable: service sample is starting (initialize)");
  EXPECT_EQ(node.clock.now() - start, 2s);
  EXPECT_EQ(call.responses, 1);
}

TEST_F(RPCMethodsTest, the_wait_counts_towards_the_timeout) {
  sample.publish(ServiceStatus::starting);
  begin(call, "sample/slow", Role::viewer, 1200ms);
  node.executor.advance(500ms);
  sample.publish(ServiceStatus::running);
  node.executor.advance(800ms);
  EXPECT_TRUE(call.response.starts_with("timeout: ")) << call.response;
}

TEST_F(RPCMethodsTest, a_call_cancelled_while_waiting_completes_at_once) {
  sample.publish(ServiceStatus::starting);
  begin(call, "sample/slow");
  node.rpc.cancel(call);
  EXPECT_EQ(call.response, "cancelled: the caller disconnected");
  sample.publish(ServiceStatus::running);
  node.executor.advance(5s);
  EXPECT_EQ(call.responses, 1);
}

TEST_F(RPCMethodsTest, a_service_that_vanishes_while_a_call_waits_is_not_found) {
  sample.publish(ServiceStatus::starting);
  begin(call, "sample/slow");
  sample.withdraw();
  node.executor.run_ready();
  EXPECT_EQ(call.response, "service_not_found: no service sample");
}

TEST_F(RPCMethodsTest, calls_to_a_service_that_will_not_start_fail_at_once_with_the_reason) {
  sample.publish(ServiceStatus::stopping);
  EXPECT_EQ(response_of("sample/echo"), "draining: service sample is stopping");
  sample.publish(ServiceStatus::error, "is not running: initialize() failed: no database");
  EXPECT_EQ(response_of("sample/echo"),
            "unavailable: service sample is not running: initialize() failed: no database");
  sample.publish(ServiceStatus::failed, "is not running: compile: main.cpp:1:1: no");
  EXPECT_EQ(response_of("sample/echo"),
            "unavailable: service sample is not running: compile: main.cpp:1:1: no");
}

TEST_F(RPCMethodsTest, requests_without_a_trace_do_not_make_the_node_sample_other_calls) {
  TraceRing traces;
  node.rpc.set_traces(&traces);
  const auto call_with = [this](TraceId trace) {
    CallRequest request = FakeNode::request("sample/echo", Value{{"text", "a"}}, Role::viewer);
    request.options.trace = trace;
    node.rpc.call(std::move(request), call);
  };
  for (std::uint32_t i = 0; i < TraceRing::max_unsampled_per_second; ++i) call_with({});
  call_with({1, 1});
  EXPECT_EQ(traces.all().size(), 1U);
  node.rpc.set_traces(nullptr);
}

TEST_F(RPCMethodsTest, find_public_returns_only_callable_public_methods) {
  EXPECT_NE(node.rpc.find_public({"sample", "echo"}), nullptr);
  EXPECT_EQ(node.rpc.find_public({"sample", "hidden"}), nullptr);
  EXPECT_EQ(node.rpc.find_public({"nobody", "echo"}), nullptr);
  sample.publish(ServiceStatus::starting);
  EXPECT_EQ(node.rpc.find_public({"sample", "echo"}), nullptr);
}

}  // namespace
}  // namespace p2p
