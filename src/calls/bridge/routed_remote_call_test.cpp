// Calls that run on other nodes: choice of the node, retries, and cleanup when they end.
#include "bridge/routed_remote_call.hpp"

#include <gtest/gtest.h>

#include "bridge/bridge_harness_test.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

Error refused() { return {Errc::node_unreachable, "no", Value{{"reason", "refused"}, {"sent", false}}}; }
Error lost() {
  return {Errc::node_unreachable, "lost", Value{{"reason", "connection_lost"}, {"sent", true}}};
}

struct RemoteCallingService : BaseService {
  SERVICE_METHOD(ask, (method), public = true, role = "viewer", threadsafe = true, timeout = 600);
  Task<std::string> ask(std::string method) {
    co_return text_of(co_await proxy["shop"][method]("x"_a = 1).outcome());
  }
  SERVICE_METHOD(harmless, (), threadsafe = true);
  Task<std::string> harmless() { co_return text_of(co_await proxy["shop"]["get"].idempotent()().outcome()); }
  SERVICE_METHOD(read, (most), public = true, role = "viewer", threadsafe = true, timeout = 600);
  Task<std::string> read(int most) {
    auto all = proxy["shop"]["all"].stream();
    std::string seen;
    try {
      for (int i = 0; i < most; ++i) {
        const auto item = co_await all.next();
        if (!item) co_return seen + "end";
        seen += std::to_string(item->as_int()) + " ";
      }
    } catch (const Error& error) {
      co_return seen + error.message();
    }
    co_return seen + "enough";
  }
};

/// A client's call that reads item by item.
class ItemCall final : public RpcCall {
 public:
  explicit ItemCall(RPCMethods& rpc) : rpc_(rpc) { wants_items = true; }
  void on_result(Result<Value> result) override { response += text_of(result); }
  void items_ready() override {
    Value item;
    while (rpc_.take_item(*this, item)) response += std::to_string(item.as_int()) + " ";
  }
  [[nodiscard]] std::string peer() const override { return "127.0.0.1:4712"; }

  std::string response;

 private:
  RPCMethods& rpc_;
};

class RoutedRemoteCallTest : public testing::Test {
 protected:
  RoutedRemoteCallTest() {
    service_.object().attach(&runtime_);
    side_.runner.set_remote_router(&cluster_.router);
  }

  void call(RpcCall& call, std::string_view path = "shop/get", std::string_view target = "",
            std::function<void(CallRequest&)> with = {}) {
    CallRequest request = FakeNode::request(path, Value{{"x", 1}});
    request.target = target;
    if (with) with(request);
    node_.rpc.call(std::move(request), call);
  }
  void respond(Result<Value> result) {
    remote_.respond(std::move(result));
    node_.executor.run_ready();
  }
  /// Advances the time beyond the pause before a retry.
  void pause() { node_.executor.advance(50ms); }

  FakeCluster cluster_;
  FakeNode& node_ = cluster_.node;
  FakeRemote& remote_ = cluster_.remote;
  FakePlacement& placement_ = cluster_.placement;
  FakeSideLoop side_{node_, 1};
  ServiceBridge bridge_{node_.runner, node_.log, LocalNode{"node-1", "worker"}};
  FakeService<RemoteCallingService> service_{node_.registry, node_.runner, node_.log, "asker"};
  BridgeRuntime runtime_{service_.runtime(), bridge_};
};

struct ShopWithPrivateMethod : BaseService {
  SERVICE_METHOD(hidden, (x), role = "viewer");
  Task<int> hidden(int x) { co_return x + 1; }
};

/// shop is exclusive, and runs on web-1.
class HeldCalls : public RoutedRemoteCallTest {
 protected:
  HeldCalls() {
    placement_.nodes = {"web-1"};
    update(false);
  }
  void update(bool is_planned) {
    cluster_.router.moving().update({{"shop", is_planned}}, cluster_.catalogue, node_.executor.clock().now());
  }
  void withdraw(bool is_planned = true) {
    placement_.nodes.clear();
    cluster_.catalogue = std::make_shared<const CatalogueView>();
    update(is_planned);
  }
  void wait(std::chrono::milliseconds time) {
    for (; time > 0ms; time -= 50ms) pause();
  }
};

TEST_F(HeldCalls, a_call_that_the_old_copy_refuses_runs_on_the_next_one) {
  FakeCall receiver;
  call(receiver);
  respond(fail(Errc::draining, "stopping", Value{{"sent", false}, {"moving", true}}));
  withdraw(false);
  wait(14s);
  cluster_.offer();
  placement_.nodes = {"web-2"};
  wait(100ms);
  ASSERT_EQ(remote_.nodes(), "web-1 web-2 ");
  respond(Value(5));
  EXPECT_EQ(receiver.response, "ok 5");
}

TEST_F(HeldCalls, a_call_that_may_have_run_or_names_its_node_is_not_held) {
  update(true);
  FakeCall sent, named;
  call(sent);
  respond(fail(lost()));
  call(named, "shop/get", "web-1");
  respond(fail(refused()));
  EXPECT_EQ(sent.responses + named.responses, 2);
}

TEST_F(HeldCalls, they_end_as_unavailable_at_their_timeout_or_after_15_seconds) {
  withdraw();
  FakeCall patient, hasty;
  call(patient);
  call(hasty, "shop/get", "", [](CallRequest& request) { request.options.timeout_ns = 2'000'000'000; });
  wait(2s);
  EXPECT_TRUE(hasty.response.starts_with("unavailable")) << hasty.response;
  wait(12s);
  EXPECT_EQ(patient.responses, 0);
  wait(1100ms);
  EXPECT_TRUE(patient.response.starts_with("unavailable")) << patient.response;
}

TEST_F(HeldCalls, their_number_and_size_are_limited_and_cancelled_ones_make_room) {
  withdraw();
  for (const auto& [size, most] : {std::pair{1U, 1024U}, {1U << 20, 31U}, {1U, 1024U}}) {
    std::deque<FakeCall> calls(most + 1);
    const Value params{{"x", std::string(size, 'x')}};
    for (FakeCall& each : calls)
      call(each, "shop/get", "", [&](CallRequest& request) { request.params = params; });
    wait(200ms);
    EXPECT_EQ(std::ranges::count(calls, 0, &FakeCall::responses), most);
    EXPECT_TRUE(calls.back().response.starts_with("unavailable")) << calls.back().response;
    for (FakeCall& each : calls) node_.rpc.cancel(each, Errc::cancelled);
    pause();
  }
}

TEST_F(HeldCalls, a_service_reaches_a_private_method_of_a_copy_that_starts_on_its_node) {
  withdraw();
  ServiceEntry starting;
  starting.name = "shop";
  starting.status = ServiceStatus::starting;
  node_.registry.publish(std::move(starting));
  FakeCall receiver;
  node_.rpc.call(FakeNode::request("asker/ask", Value{{"method", "hidden"}}), receiver);
  wait(200ms);
  const FakeService<ShopWithPrivateMethod> shop{node_.registry, node_.runner, node_.log, "shop"};
  wait(200ms);
  EXPECT_TRUE(receiver.response.contains("ok 2")) << receiver.response;
}

TEST_F(HeldCalls, an_outage_that_is_unplanned_or_has_lasted_a_minute_holds_nothing) {
  withdraw(false);
  EXPECT_FALSE(cluster_.router.is_moving("", "shop"));
  update(true);
  update(false);
  EXPECT_TRUE(cluster_.router.is_moving("", "shop"));
  wait(60s);
  update(true);
  EXPECT_FALSE(cluster_.router.is_moving("", "shop"));
}

TEST_F(RoutedRemoteCallTest, a_method_offered_only_elsewhere_runs_there_and_the_response_names_the_node) {
  FakeCall receiver;
  call(receiver);
  ASSERT_EQ(remote_.sent.size(), 1U);
  const FakeRemote::Sent& sent = remote_.sent[0];
  EXPECT_EQ(sent.node + " " + sent.path + " " + sent.params, R"(web-1 shop/get {"x":1})");
  EXPECT_EQ(sent.call.caller->subject, "alice");
  EXPECT_EQ(sent.call.options.trace, FakeNode::request("a/b").options.trace);
  EXPECT_EQ(receiver.responses, 0);
  respond(Value(5));
  EXPECT_EQ(receiver.response, "ok 5");
  EXPECT_EQ(receiver.ran_on, "web-1");
  EXPECT_EQ(placement_.outcomes, "web-1 ok; ");
}

TEST_F(RoutedRemoteCallTest, a_call_that_was_not_sent_is_retried_on_another_node) {
  FakeCall receiver;
  call(receiver);
  respond(fail(refused()));
  EXPECT_EQ(remote_.nodes(), "web-1 ") << "not at once";
  pause();
  ASSERT_EQ(remote_.nodes(), "web-1 web-2 ");
  EXPECT_TRUE(remote_.sent[1].call.options.is_retry);
  respond(fail(refused()));
  pause();
  EXPECT_EQ(remote_.nodes(), "web-1 web-2 ");
  EXPECT_EQ(receiver.response, "node_unreachable: no");
  EXPECT_EQ(receiver.error->detail()["node_id"], Value("web-2"));
}

TEST_F(RoutedRemoteCallTest, a_call_that_may_have_run_is_retried_only_if_it_is_idempotent) {
  FakeCall once, twice;
  call(once);
  respond(fail(lost()));
  EXPECT_EQ(once.response, "node_unreachable: lost");
  call(twice, "shop/list");
  respond(fail(lost()));
  pause();
  respond(Value(1));
  EXPECT_EQ(twice.response, "ok 1");
  FakeReceiver service;
  node_.start(service_.method("harmless"), service);
  respond(fail(lost()));
  pause();
  respond(Value(2));
  EXPECT_EQ(service.response, R"(ok "ok 2")");
}

TEST_F(RoutedRemoteCallTest, sent_is_true_if_any_of_the_attempts_was_sent) {
  FakeCall receiver;
  call(receiver, "shop/list");
  respond(fail(lost()));
  pause();
  respond(fail(refused()));
  EXPECT_EQ(receiver.error->detail()["sent"], Value(true));
}

TEST_F(RoutedRemoteCallTest, errors_of_the_method_itself_are_never_retried) {
  for (const Errc code : {Errc::draining, Errc::overloaded, Errc::node_unreachable, Errc::conflict}) {
    FakeCall receiver;
    call(receiver, "shop/list");
    respond(fail(Error(code, "of a third node")));
    EXPECT_EQ(receiver.responses, 1);
  }
  EXPECT_EQ(remote_.sent.size(), 4U);
  EXPECT_FALSE(placement_.outcomes.contains("failed"));
}

TEST_F(RoutedRemoteCallTest, no_retry_for_a_named_node_or_inside_another_retry) {
  FakeCall exact, below;
  call(exact, "shop/list", "web-2");
  respond(fail(refused()));
  EXPECT_EQ(exact.responses, 1);
  call(below, "shop/list", "", [](CallRequest& request) { request.options.is_retry = true; });
  EXPECT_TRUE(remote_.sent[1].call.options.is_retry);
  respond(fail(refused()));
  EXPECT_EQ(below.responses, 1);
}

TEST_F(RoutedRemoteCallTest, the_retry_budget_limits_retries) {
  std::array<FakeCall, 12> receivers;
  for (FakeCall& receiver : receivers) {
    call(receiver);
    respond(fail(refused()));
  }
  EXPECT_EQ(std::ranges::count(receivers, 1, &FakeCall::responses), 2) << "the budget is ten";
  node_.runner.fail_all();
}

TEST_F(RoutedRemoteCallTest, all_calls_that_reach_a_copy_that_has_gone_go_to_another) {
  std::array<FakeCall, 2 * RetryBudget::min_retries> receivers;
  for (FakeCall& receiver : receivers) {
    call(receiver);
    respond(fail(
        cluster_.router.for_missing_copy({Errc::service_not_found, "no service shop"}, {"shop", "get"})));
    pause();
    ASSERT_EQ(remote_.sent.back().node, "web-2");
    respond(Value(1));
    EXPECT_EQ(receiver.response, "ok 1");
  }
}

TEST_F(RoutedRemoteCallTest, a_call_waits_up_to_a_second_for_a_catalogue_that_is_being_fetched) {
  cluster_.offer(false);
  placement_.nodes.clear();
  FakeCall early, late;
  call(early);
  node_.executor.advance(500ms);
  EXPECT_EQ(early.responses, 0);
  placement_.nodes = {"web-1"};
  pause();
  respond(Value(1));
  EXPECT_EQ(early.response, "ok 1");
  placement_.nodes.clear();
  call(late);
  node_.executor.advance(1100ms);
  EXPECT_EQ(late.response, "service_not_found: no service shop") << "as if it had not waited";
}

TEST_F(RoutedRemoteCallTest, a_call_that_waited_for_other_nodes_is_told_what_became_of_the_method_here) {
  cluster_.offer(false);
  placement_.nodes.clear();
  FakeCall started, mistyped, of_others;
  call(started, "late/ask");
  call(mistyped, "asker/asc");
  call(of_others, "shop/nope");
  const FakeService<RemoteCallingService> late{node_.registry, node_.runner, node_.log, "late"};
  cluster_.offer();
  pause();
  ASSERT_EQ(started.responses + mistyped.responses + of_others.responses, 3);
  EXPECT_EQ(started.error->code(), Errc::unavailable);
  EXPECT_EQ(started.error->detail(), (Value{{"retry_after", 1}, {"sent", false}}));
  EXPECT_EQ(mistyped.error->detail()["hint"], Value("did you mean asker/ask?"));
  EXPECT_EQ(of_others.error->code(), Errc::method_not_found);
}

TEST_F(RoutedRemoteCallTest, a_method_that_is_awaited_is_unavailable_and_not_unknown) {
  const CatalogueViewPtr before = cluster_.catalogue;
  const auto after = std::make_shared<CatalogueView>();
  after->awaited = AwaitedMethods(*before, *after, false, node_.clock.now());
  cluster_.catalogue = after;
  placement_.nodes.clear();
  FakeCall awaited, unknown;
  call(unknown, "shop/nope");
  EXPECT_EQ(unknown.error->code(), Errc::service_not_found) << "at once";
  call(awaited);
  node_.executor.advance(500ms);
  EXPECT_EQ(awaited.responses, 0) << "it may come back";
  node_.executor.advance(600ms);
  ASSERT_EQ(awaited.responses, 1);
  EXPECT_EQ(awaited.error->code(), Errc::unavailable);
  EXPECT_EQ(awaited.error->detail(), (Value{{"retry_after", 1}, {"sent", false}}));
}

TEST_F(RoutedRemoteCallTest, cancelling_the_call_cancels_it_on_the_other_node) {
  FakeCall left, late;
  call(left);
  node_.rpc.cancel(left);
  EXPECT_EQ(left.error->code(), Errc::cancelled);
  EXPECT_EQ(remote_.sent[0].cancelled, Stop::cancelled);
  call(late, "shop/get", "", [](CallRequest& request) { request.options.timeout_ns = 1'000'000'000; });
  node_.executor.advance(1100ms);
  EXPECT_EQ(late.error->code(), Errc::timeout);
  EXPECT_EQ(remote_.sent[1].cancelled, Stop::timeout);
  EXPECT_EQ(placement_.outcomes, "web-1 given up; web-1 ok; ") << "the caller has shortened the timeout";
  FakeCall patient;
  call(patient);
  node_.executor.advance(31s);
  EXPECT_TRUE(placement_.outcomes.ends_with("web-1 failed; "));
}

TEST_F(RoutedRemoteCallTest, cancelling_between_two_attempts_prevents_the_second) {
  FakeCall receiver;
  call(receiver);
  respond(fail(refused()));
  node_.rpc.cancel(receiver);
  EXPECT_EQ(receiver.responses, 1);
  pause();
  EXPECT_EQ(remote_.sent.size(), 1U);
}

TEST_F(RoutedRemoteCallTest, every_outcome_releases_the_slots_of_the_call) {
  for (std::size_t i = 0; i <= OutstandingCalls::max_calls; ++i) {
    FakeCall receiver;
    call(receiver, i % 5 == 4 ? "shop/list" : "shop/get", "web-1");
    ASSERT_EQ(receiver.responses, 0) << i;
    if (i % 5 == 0) respond(Value(1));
    if (i % 5 == 1) respond(fail(refused()));
    if (i % 5 == 2) node_.rpc.cancel(receiver);
    if (i % 5 == 3) node_.runner.fail_all();
    if (i % 5 == 4) respond(fail(Errc::conflict, "no"));
    ASSERT_EQ(receiver.responses, 1) << i;
    remote_.sent.clear();
  }
  EXPECT_EQ(placement_.calls(), 0);
}

TEST_F(RoutedRemoteCallTest, a_service_reads_a_remote_stream_and_grants_credit_as_it_reads) {
  FakeReceiver reader;
  node_.start(service_.method("read"), reader, Value{{"most", 1000}});
  ASSERT_TRUE(remote_.sent[0].call.options.wants_items);
  for (int i = 0; i < 40; ++i) remote_.sent[0].listener->remote_item(i);
  node_.executor.run_ready();
  EXPECT_EQ(remote_.sent[0].granted, 40U) << "it has taken all there was";
  respond(Value());
  EXPECT_TRUE(reader.response.ends_with("38 39 end\"")) << reader.response;
}

TEST_F(RoutedRemoteCallTest, a_reader_can_end_a_stream_from_inside_its_callback) {
  FakeReceiver reader;
  node_.start(service_.method("read"), reader, Value{{"most", 2}});
  remote_.sent[0].listener->remote_item(1);
  remote_.sent[0].listener->remote_item(2);
  node_.executor.run_ready();
  EXPECT_EQ(reader.response, R"(ok "1 2 enough")");
  EXPECT_EQ(remote_.sent[0].cancelled, Stop::cancelled);
  EXPECT_EQ(placement_.calls(), 0);
}

TEST_F(RoutedRemoteCallTest, a_client_gets_the_items_before_the_error_that_ends_them) {
  ItemCall reader(node_.rpc);
  call(reader, "shop/all");
  remote_.sent[0].listener->remote_item(1);
  remote_.sent[0].listener->remote_item(2);
  respond(fail(lost()));
  EXPECT_EQ(reader.response, "1 2 node_unreachable: lost");
}

TEST_F(RoutedRemoteCallTest, a_side_loop_sends_remote_calls_through_the_home_loop) {
  FakeReceiver receiver, reader;
  CallRequest ask = FakeNode::request("asker/ask", Value{{"method", "get"}});
  side_.runner.start(service_.method("ask"), std::move(ask), receiver);
  EXPECT_TRUE(remote_.sent.empty()) << "the links are the home loop's";
  side_.run_ready(node_);
  ASSERT_EQ(remote_.sent.size(), 1U);
  remote_.sent[0].listener->remote_progress(0.5, "nobody has asked for it");
  remote_.respond(Value(5));
  EXPECT_EQ(receiver.responses, 0);
  side_.run_ready(node_);
  EXPECT_EQ(receiver.response, R"(ok "ok 5")");

  side_.runner.start(service_.method("read"), FakeNode::request("asker/read", Value{{"most", 2}}), reader);
  side_.run_ready(node_);
  for (int i = 1; i < 4; ++i) remote_.sent[1].listener->remote_item(i);
  side_.run_ready(node_);
  EXPECT_EQ(reader.response, R"(ok "1 2 enough")");
  EXPECT_EQ(remote_.sent[1].cancelled, Stop::cancelled);
  EXPECT_EQ(placement_.calls(), 0);
}

TEST_F(RoutedRemoteCallTest, a_side_loop_can_cancel_while_the_response_is_under_way) {
  FakeReceiver receiver;
  CallRecord* record = side_.runner.start(service_.method("ask"),
                                          FakeNode::request("asker/ask", Value{{"method", "get"}}), receiver);
  side_.run_ready(node_);
  remote_.respond(Value(5));
  side_.runner.cancel(*record, Errc::cancelled);
  side_.run_ready(node_);
  EXPECT_EQ(receiver.responses, 1);
  EXPECT_FALSE(remote_.sent[0].cancelled.has_value());
  EXPECT_EQ(placement_.calls(), 0);
}

TEST_F(RoutedRemoteCallTest, a_caller_without_the_methods_role_is_refused_before_sending) {
  struct Shop : BaseService {
    SERVICE_METHOD(get, (), public = true, role = "admin");
    void get() {}
  };
  FakeService<Shop> shop(node_.registry, node_.runner, node_.log, "shop");
  FakeCall receiver;
  call(receiver, "shop/get", "web-1");
  EXPECT_EQ(receiver.error->code(), Errc::forbidden);
  EXPECT_TRUE(remote_.sent.empty());
  shop.withdraw();
}

}  // namespace
}  // namespace p2p
