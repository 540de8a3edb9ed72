#include "fleet/broadcast.hpp"

#include <random>

#include <gtest/gtest.h>
#include <p2p/broadcast.hpp>

#include "base/json/json.hpp"
#include "bridge/bridge_harness_test.hpp"
#include "fleet/routed_broadcast.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct RecordingBroadcast final : BroadcastListener {
  std::string_view on_row(FanOutRow row) override {
    rows += row.node + " " + std::string(row.outcome) + "; ";
    if (row.error) last = *row.error;
    if (then) then();
    return full ? "method_failed" : row.outcome;
  }
  void on_broadcast_ended() override { ++ends; }

  std::string rows;
  bool full = false;  // there is no room for results
  int ends = 0;
  Error last{Errc::internal, ""};
  std::function<void()> then;
};

struct BroadcastingService : BaseService {
  SERVICE_METHOD(all, (), timeout = 600);
  Task<std::string> all() {
    std::string seen;
    for (const NodeAnswer& row : co_await proxy["shop"].all("web-*")["get"]("x"_a = 1))
      seen += row.node_id + " " + row.outcome + "; ";
    co_return seen;
  }
};

class BroadcastTest : public testing::Test {
 protected:
  BroadcastTest() {
    cluster_.make_broadcast = [this](CallRunner& caller, CallRecord& record, RemoteCallRequest request) {
      return std::make_shared<RoutedBroadcast>(
          RoutedBroadcast::Sources{node_.executor, node_.rpc, [this] { return cluster_.catalogue; },
                                   [this] { return cluster_.rows; }},
          caller, record, std::move(request));
    };
  }
  /// A broadcast keeps itself alive until its last row.
  ~BroadcastTest() override {
    if (broadcast_ != nullptr) broadcast_->stop("client");
    run();
  }

  /// A broadcast of shop/get to `count` nodes, web-0 and so on, with `more` options.
  Broadcast& start(std::size_t count, const std::string& more = {}) {
    std::vector<std::string> nodes;
    for (std::size_t i = 0; i < count; ++i) nodes.push_back("web-" + std::to_string(i));
    return start(std::move(nodes), more);
  }
  Broadcast& start(std::vector<std::string> nodes, const std::string& more = {},
                   std::vector<FanOutRow> off = {}) {
    listener_ = RecordingBroadcast();
    auto options = BroadcastOptions::read(*json::parse(R"({"method":"shop/get")" + more + "}"));
    BroadcastOrigin origin{FakeNode::request("a/b").caller, "127.0.0.1:1"};
    broadcast_ = std::make_shared<Broadcast>(*options, std::move(nodes), std::move(origin), node_.rpc,
                                             node_.executor, static_cast<BroadcastListener&>(listener_));
    broadcast_->start(std::move(off));
    EXPECT_EQ(listener_.ends, 0) << "never inside";
    return *broadcast_;
  }
  void run() { node_.executor.run_ready(); }
  void respond(std::size_t number, Result<Value> result = Value(1)) {
    remote_.respond(std::move(result), number);
    run();
  }
  void fails(std::size_t number) { respond(number, fail(Errc::conflict, "no")); }
  std::string stopped_by() { return json::dump(broadcast_->summary()["stopped_by"]); }

  FakeCluster cluster_;
  FakeNode& node_ = cluster_.node;
  FakeRemote& remote_ = cluster_.remote;
  RecordingBroadcast listener_;
  std::shared_ptr<Broadcast> broadcast_;
};

TEST_F(BroadcastTest, every_node_gets_a_row_and_the_last_one_ends_it) {
  start(3);
  run();
  EXPECT_EQ(remote_.nodes(), "web-0 web-1 web-2 ");
  respond(1);
  fails(0);
  EXPECT_EQ(broadcast_->unfinished_nodes(), std::vector<std::string>{"web-2"});
  EXPECT_EQ(listener_.ends, 0);
  respond(2);
  EXPECT_EQ(listener_.rows, "web-1 ok; web-0 method_failed; web-2 ok; ");
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_EQ(json::dump(broadcast_->summary()["outcomes"]), R"({"ok":2,"method_failed":1})");
  EXPECT_EQ(stopped_by(), "null");
}

TEST_F(BroadcastTest, with_no_nodes_it_ends_once) {
  start(0, R"(,"total_timeout_ms":1000,"quorum":"majority")");
  run();
  EXPECT_EQ(listener_.ends, 1);
  node_.executor.advance(2s);
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_EQ(node_.executor.timers(), 0U);
}

TEST_F(BroadcastTest, each_error_maps_to_an_outcome) {
  const std::vector<std::pair<Error, std::string>> all = {
      {Error(Errc::timeout, ""), "timeout"},
      {Error(Errc::node_not_found, ""), "unreachable"},
      {Error(Errc::node_unreachable, "", Value{{"reason", "refused"}}), "unreachable"},
      {Error(Errc::node_unreachable, "", Value{{"reason", "dead"}}), "dead"},
      {Error(Errc::draining, ""), "draining"},
      {Error(Errc::forbidden, ""), "denied"},
      {Error(Errc::method_not_found, ""), "no_such_method"},
      {Error(Errc::cancelled, "", Value::array({1})), "cancelled"},
      {Error(Errc::invalid_params, ""), "method_failed"}};
  start(all.size());
  run();
  std::string expected;
  for (std::size_t i = 0; i < all.size(); ++i) {
    respond(i, fail(all[i].first));
    expected += "web-" + std::to_string(i) + " " + all[i].second + "; ";
  }
  EXPECT_EQ(listener_.rows, expected);
}

TEST_F(BroadcastTest, after_the_requested_number_of_successes_the_rest_is_cancelled) {
  start(5, R"(,"first":2,"batch":3)");
  run();
  respond(2);
  respond(0);
  EXPECT_EQ(listener_.rows, "web-2 ok; web-0 ok; web-1 cancelled; web-3 cancelled; web-4 cancelled; ");
  EXPECT_EQ(remote_.sent[1].cancelled, Stop::cancelled);
  EXPECT_EQ(listener_.last.detail()["started"], Value(false));
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_EQ(stopped_by(), R"("first")");
}

TEST_F(BroadcastTest, ends_when_the_quorum_is_reached_or_out_of_reach) {
  start(3, R"(,"quorum":"majority")");
  run();
  respond(0);
  EXPECT_EQ(listener_.ends, 0);
  respond(1);
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_EQ(broadcast_->summary()["quorum_reached"], Value(true));
  start(3, R"(,"quorum":"majority")");
  run();
  fails(3);
  fails(4);
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_EQ(broadcast_->summary()["quorum_reached"], Value(false));
}

TEST_F(BroadcastTest, a_result_that_does_not_fit_the_memory_limit_is_a_failure) {
  start(2, R"(,"first":1)");
  listener_.full = true;
  run();
  respond(0);
  EXPECT_EQ(listener_.ends, 0);
  respond(1);
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_EQ(broadcast_->summary()["success_count"], Value(0));
  EXPECT_EQ(broadcast_->summary()["outcomes"], (Value{{"method_failed", 2}}));
}

TEST_F(BroadcastTest, a_quorum_above_the_number_of_nodes_sends_no_calls) {
  start(2, R"(,"quorum":3)");
  run();
  EXPECT_TRUE(remote_.sent.empty());
  EXPECT_EQ(listener_.rows, "web-0 cancelled; web-1 cancelled; ");
  EXPECT_EQ(listener_.ends, 1);
}

TEST_F(BroadcastTest, after_too_many_failures_running_calls_finish_and_no_new_ones_start) {
  start(4, R"(,"max_failures":0,"batch":2)");
  run();
  fails(0);
  EXPECT_EQ(listener_.rows, "web-0 method_failed; web-2 cancelled; web-3 cancelled; ");
  EXPECT_FALSE(remote_.sent[1].cancelled.has_value());
  respond(1);
  EXPECT_TRUE(listener_.rows.ends_with("web-1 ok; "));
  EXPECT_EQ(listener_.ends, 1);
}

TEST_F(BroadcastTest, total_timeout_cancels_calls_left_running_after_too_many_failures) {
  start(2, R"(,"max_failures":0,"total_timeout_ms":1000)");
  run();
  fails(0);
  EXPECT_EQ(listener_.ends, 0);
  node_.executor.advance(1s);
  EXPECT_EQ(listener_.rows, "web-0 method_failed; web-1 cancelled; ");
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_EQ(stopped_by(), R"("max_failures")") << "the first reason";
}

TEST_F(BroadcastTest, batches_limit_parallel_calls_with_a_pause_before_each) {
  start(4, R"(,"batch":"50%","batch_wait_ms":100)");
  run();
  EXPECT_EQ(remote_.sent.size(), 2U);
  respond(1);
  EXPECT_EQ(remote_.sent.size(), 2U);
  node_.executor.advance(100ms);
  EXPECT_EQ(remote_.sent.size(), 3U);
}

TEST_F(BroadcastTest, while_paused_no_further_node_is_called) {
  start(3, R"(,"batch":1)").set_paused(true);
  run();
  EXPECT_TRUE(remote_.sent.empty());
  broadcast_->set_paused(false);
  EXPECT_EQ(remote_.sent.size(), 1U);
  broadcast_->set_paused(true);
  respond(0);
  EXPECT_EQ(remote_.sent.size(), 1U);
}

TEST_F(BroadcastTest, stopping_it_before_it_has_started_ends_it_once) {
  start(2).stop("client");
  run();
  EXPECT_EQ(listener_.rows, "web-0 cancelled; web-1 cancelled; ");
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_TRUE(remote_.sent.empty());
}

TEST_F(BroadcastTest, can_be_stopped_from_inside_the_callback_of_a_row) {
  start(5, R"(,"batch":3)");
  listener_.then = [this] { broadcast_->stop("deleted"); };
  run();
  respond(1);
  EXPECT_EQ(listener_.rows, "web-1 ok; web-0 cancelled; web-2 cancelled; web-3 cancelled; web-4 cancelled; ");
  EXPECT_EQ(listener_.ends, 1);
}

TEST_F(BroadcastTest, runs_to_its_end_without_a_listener_or_owner) {
  start(2);
  run();
  broadcast_->detach_listener();
  const std::weak_ptr<Broadcast> left = std::exchange(broadcast_, nullptr);
  respond(0);
  EXPECT_FALSE(left.expired());
  respond(1);
  EXPECT_TRUE(left.expired());
  EXPECT_EQ(listener_.rows, "");
}

TEST_F(BroadcastTest, a_service_gets_its_rows_though_one_node_never_answers) {
  ServiceBridge bridge(node_.runner, node_.log, LocalNode{"node-1", "worker"});
  FakeService<BroadcastingService> service(node_.registry, node_.runner, node_.log, "asker");
  BridgeRuntime runtime(service.runtime(), bridge);
  service.object().attach(&runtime);
  FakeReceiver receiver;
  node_.start(service.method("all"), receiver);
  run();
  ASSERT_EQ(remote_.nodes(), "web-1 web-2 ");
  respond(0);
  node_.executor.advance(31s);
  EXPECT_EQ(receiver.response, R"(ok "web-1 ok; web-2 timeout; ")");
  EXPECT_EQ(cluster_.placement.calls(), 0);
}

TEST_F(BroadcastTest, a_service_that_is_cancelled_cancels_its_broadcast) {
  ServiceBridge bridge(node_.runner, node_.log, LocalNode{"node-1", "worker"});
  FakeService<BroadcastingService> service(node_.registry, node_.runner, node_.log, "asker");
  BridgeRuntime runtime(service.runtime(), bridge);
  service.object().attach(&runtime);
  FakeReceiver receiver;
  CallRecord* record = node_.start(service.method("all"), receiver);
  run();
  node_.runner.cancel(*record, Errc::cancelled);
  run();
  EXPECT_EQ(receiver.responses, 1);
  EXPECT_EQ(remote_.sent[1].cancelled, Stop::cancelled);
  EXPECT_EQ(cluster_.placement.calls(), 0);
}

FanOutRow dead_at(std::size_t index) {
  return {
      .node = "web-" + std::to_string(index), .outcome = "dead", .result = {}, .error = {}, .index = index};
}

TEST_F(BroadcastTest, nodes_that_are_off_take_no_place_in_a_batch_and_are_no_failures) {
  start({"web-0", "web-1", "web-2", "web-3"}, R"(,"skip_off":true,"batch":"50%","max_failures":0)",
        {dead_at(0), dead_at(2)});
  run();
  EXPECT_EQ(remote_.nodes(), "web-1 ");
  respond(0);
  respond(1);
  EXPECT_EQ(listener_.rows, "web-0 dead; web-2 dead; web-1 ok; web-3 ok; ");
  EXPECT_EQ(listener_.ends, 1);
  EXPECT_EQ(stopped_by(), "null");
}

TEST_F(BroadcastTest, with_any_nodes_off_each_gets_one_row_and_only_failures_of_the_others_stop_it) {
  std::minstd_rand random(1);
  for (int round = 0; round < 200; ++round) {
    std::vector<std::string> nodes;
    std::vector<FanOutRow> off;
    for (std::size_t at = 0, count = 1 + random() % 4; at < count; ++at) {
      nodes.push_back("web-" + std::to_string(at));
      if (random() % 2 == 0) off.push_back(dead_at(at));
    }
    const std::size_t live = nodes.size() - off.size(), allowed = random() % 3, before = remote_.sent.size();
    start(nodes, R"(,"skip_off":true,"batch":1,"max_failures":)" + std::to_string(allowed), off);
    run();
    for (std::size_t call = before; call < remote_.sent.size(); ++call) fails(call);
    ASSERT_EQ(remote_.sent.size() - before, std::min(live, allowed + 1)) << round;
    ASSERT_EQ(static_cast<std::size_t>(std::ranges::count(listener_.rows, ';')), nodes.size()) << round;
    ASSERT_EQ(listener_.ends, 1) << round;
  }
}

TEST(ChooseNodes, machines_that_left_are_chosen_on_request_and_otherwise_reported) {
  NodeRows rows{FakeCluster::row("web-1"), FakeCluster::row("old", "left"),
                FakeCluster::row("autoscaled", "left")};
  rows.back().in_inventory = false;
  BroadcastOptions options;
  EXPECT_EQ(choose_nodes(options, rows, {}).left, std::vector<std::string>{"old"});
  options.include_left = true;
  const ChosenNodes chosen = choose_nodes(options, rows, {});
  EXPECT_EQ(chosen.ids, (std::vector<std::string>{"web-1", "old"}));
  ASSERT_EQ(chosen.off.size(), 1U);
  EXPECT_EQ(chosen.off[0].index, 1U);
  EXPECT_TRUE(chosen.left.empty());
}

TEST(ChooseNodes, this_node_is_included_on_request_and_a_node_that_left_when_named) {
  const NodeRows rows{FakeCluster::row("node-1"), FakeCluster::row("web-1"), FakeCluster::row("old", "left")};
  const auto ids = [&](const std::string& more) {
    std::string all;
    const ChosenNodes chosen = choose_nodes(
        *BroadcastOptions::read(*json::parse(R"({"method":"a/b")" + more + "}")), rows, TraceId{1, 2});
    for (const std::string& id : chosen.ids) all += id + " ";
    return all + (chosen.self_excluded ? "without self" : "");
  };
  EXPECT_EQ(ids(""), "web-1 without self");
  EXPECT_EQ(ids(R"(,"target_role":"worker")"), "node-1 web-1 ");
  EXPECT_EQ(ids(R"(,"include_self":true)"), "node-1 web-1 ");
  EXPECT_EQ(ids(R"(,"target_role":"worker","include_self":false)"), "web-1 ");
  EXPECT_EQ(ids(R"(,"select":{"nodes":["old","typo","typo"]})"), "old typo ")
      << "an unknown node gets one row";
  EXPECT_EQ(ids(R"(,"select":{"status":"left"})"), "old ");
}

}  // namespace
}  // namespace p2p
