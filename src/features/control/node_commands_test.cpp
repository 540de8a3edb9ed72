#include "control/node_commands.hpp"

#include <optional>
#include <vector>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using Response = std::optional<Result<Value>>;

class NodeCommandsTest : public testing::Test {
 protected:
  struct SentRequest {
    PeerHttpRequest request;
    PeerHttpClient::Done done;
  };

  NodeCommandsTest() { see({"web-1", "db-1"}); }

  NodeCommands::Node node() {
    NodeCommands::Node functions;
    functions.row = [this] {
      return NodeDetail{.row = {.id = "here", .state = drained_ ? "draining" : "ready"}};
    };
    functions.row_of = [](const ClusterMember& member) { return NodeRow{.id = member.id}; };
    functions.running = [this] { return running_; };
    functions.drain = [this](const Acceptance&) { drained_ = true; };
    functions.resume = [this] {
      drained_ = false;
      return Result<void>();
    };
    functions.forget = [this](std::string id, NodeCommands::Forgotten done) {
      forgotten_.push_back(std::move(id));
      done(may_forget_);
    };
    return functions;
  }
  void see(const std::vector<std::string>& ids, const std::string& draining = {}) {
    std::vector<ClusterMember> members;
    for (const std::string& id : ids) {
      members.emplace_back().id = id;
      if (id == draining) members.back().tags.set("drain", "1");
    }
    view_ = next_view_ = std::make_shared<const ClusterView>(std::move(members));
    commands_.cluster_changed(view_);
  }
  void run(Response& response, const std::string& id, NodeCommand what,
           std::chrono::milliseconds wait = 0ms) {
    auto by = std::make_shared<Caller>();
    by->subject = "ann";
    by->role = Role::operator_;
    commands_.run(id, {what, wait, std::move(by)},
                  [&response](Result<Value> result) { response = std::move(result); });
  }
  void forget(Response& response, const std::string& id) {
    commands_.forget(id, [&response](const Result<NodeDetail>& row) {
      response = row ? Result<Value>(to_response(*row)) : fail(row.error());
    });
  }
  static std::string row(const std::string& id, const std::string& state) {
    return json::dump(Value{{"node_id", id}, {"state", state}, {"running_calls", 0}});
  }

  ManualClock clock_;
  ManualExecutor loop_{clock_};
  std::uint64_t running_ = 0;
  bool drained_ = false;
  ClusterViewPtr view_ = std::make_shared<const ClusterView>(), next_view_ = view_;
  std::vector<std::string> forgotten_;
  Result<void> may_forget_;
  std::vector<SentRequest> requests_;
  Peers peers_{loop_,
               "here",
               {.members = [this] { return std::exchange(next_view_, view_); },
                .send =
                    [this](PeerHttpRequest request, PeerHttpClient::Done done) {
                      requests_.push_back({std::move(request), std::move(done)});
                    }}};
  NodeCommands commands_{peers_, node()};
  Response response_, other_;
};

TEST_F(NodeCommandsTest, a_drain_without_a_wait_time_returns_at_once) {
  running_ = 2;
  run(response_, "here", NodeCommand::drain);
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ((**response_)["state"], Value("draining"));
  EXPECT_EQ((**response_)["running_calls"], Value(2));
  running_ = 0;
  run(other_, "here", NodeCommand::drain, 30s);
  ASSERT_TRUE(other_.has_value());
  EXPECT_EQ(loop_.timers(), 0U);
}

TEST_F(NodeCommandsTest, a_drain_waits_until_no_call_runs_and_looks_only_while_it_waits) {
  running_ = 1;
  run(response_, "here", NodeCommand::drain, 30s);
  loop_.advance(10s);
  EXPECT_FALSE(response_.has_value());
  running_ = 0;
  loop_.advance(20ms);
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ((**response_)["running_calls"], Value(0));
  EXPECT_EQ(loop_.timers(), 0U);
}

TEST_F(NodeCommandsTest, each_drain_has_its_own_wait_time) {
  running_ = 1;
  run(response_, "here", NodeCommand::drain, 1s);
  run(other_, "here", NodeCommand::drain, 2s);
  loop_.advance(1s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ((**response_)["running_calls"], Value(1));
  EXPECT_FALSE(other_.has_value());
  loop_.advance(1s);
  EXPECT_TRUE(other_.has_value());
}

TEST_F(NodeCommandsTest, a_resume_ends_waiting_drains_with_the_current_state) {
  running_ = 1;
  run(response_, "here", NodeCommand::drain, 30s);
  run(other_, "here", NodeCommand::resume);
  ASSERT_TRUE(response_.has_value() && other_.has_value());
  EXPECT_EQ((**response_)["state"], Value("ready"));
  EXPECT_EQ((**response_)["running_calls"], Value(1));
  EXPECT_EQ((**other_)["state"], Value("ready"));
}

TEST_F(NodeCommandsTest, a_forwarded_command_has_the_action_the_actor_and_the_wait_time) {
  run(response_, "web-1", NodeCommand::drain, 30s);
  run(other_, "web-1", NodeCommand::resume);
  ASSERT_EQ(requests_.size(), 2U);
  EXPECT_EQ(requests_[0].request.purpose, "drain and wait")
      << "a purpose of its own, so that other commands are not delayed";
  EXPECT_EQ(requests_[1].request.purpose, "resume");
  EXPECT_EQ(requests_[0].request.target, "/peer/drain");
  EXPECT_EQ(requests_[0].request.timeout, 40s);
  EXPECT_EQ(requests_[0].request.json,
            R"({"draining":true,"wait_ms":30000,"actor":{"subject":"ann","role":"operator"},)"
            R"("accept":[],"keep_available":true})");
  EXPECT_FALSE(drained_);
}

TEST_F(NodeCommandsTest, no_command_is_sent_to_a_member_with_an_invalid_id_but_it_can_be_forgotten) {
  for (const std::string id : {"../../etc/passwd", "Web 1", "\u202eweb-1"}) {
    see({id});
    response_.reset();
    run(response_, id, NodeCommand::drain);
    ASSERT_TRUE(response_.has_value()) << id;
    EXPECT_EQ(response_->error().code(), Errc::node_not_found) << id;
    forget(other_, id);
    EXPECT_EQ(forgotten_.back(), id);
  }
  EXPECT_TRUE(requests_.empty());
}

TEST_F(NodeCommandsTest, a_command_to_another_node_completes_when_gossip_confirms_it) {
  run(response_, "web-1", NodeCommand::drain);
  requests_[0].done(row("web-1", "draining"));
  EXPECT_FALSE(response_.has_value());
  see({"web-1", "db-1"}, "db-1");
  EXPECT_FALSE(response_.has_value());
  see({"web-1", "db-1"}, "web-1");
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ((**response_)["self"], Value(false));
  EXPECT_EQ(loop_.timers(), 0U) << "it is notified and does not poll";
}

TEST_F(NodeCommandsTest, the_confirmation_by_gossip_is_awaited_for_three_seconds) {
  run(response_, "web-1", NodeCommand::drain);
  requests_[0].done(row("web-1", "draining"));
  loop_.advance(2999ms);
  EXPECT_FALSE(response_.has_value());
  loop_.advance(1ms);
  ASSERT_TRUE(response_.has_value());
  EXPECT_TRUE(response_->has_value());
}

TEST_F(NodeCommandsTest, for_a_node_forgotten_meanwhile_no_confirmation_is_awaited) {
  run(response_, "web-1", NodeCommand::drain);
  requests_[0].done(row("web-1", "draining"));
  see({"db-1"});
  EXPECT_TRUE(response_.has_value());
}

TEST_F(NodeCommandsTest, a_remote_drain_that_was_resumed_meanwhile_returns_ready) {
  run(response_, "web-1", NodeCommand::drain, 30s);
  requests_[0].done(row("web-1", "ready"));
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ((**response_)["state"], Value("ready"));
}

TEST_F(NodeCommandsTest, errors_and_invalid_responses_of_the_other_node_are_reported) {
  run(response_, "web-1", NodeCommand::drain);
  requests_[0].done(fail(Errc::audit_unavailable, "web-1: nothing is done"));
  EXPECT_EQ(response_->error().code(), Errc::audit_unavailable);
  for (const std::string& invalid : {std::string("?"), std::string("[]"), row("db-1", "draining")}) {
    response_.reset();
    run(response_, "web-1", NodeCommand::drain);
    requests_.back().done(invalid);
    EXPECT_EQ(response_->error().code(), Errc::unavailable) << invalid;
  }
}

TEST_F(NodeCommandsTest, a_stop_completes_all_pending_commands) {
  running_ = 1;
  Response idle, forwarded, late;
  run(idle, "here", NodeCommand::drain, 30s);
  run(response_, "web-1", NodeCommand::drain, 30s);
  run(forwarded, "db-1", NodeCommand::drain);
  requests_[1].done(row("db-1", "draining"));
  commands_.stop();
  ASSERT_TRUE(idle.has_value() && response_.has_value() && forwarded.has_value());
  EXPECT_EQ((**idle)["state"], Value("draining"));
  EXPECT_EQ((**forwarded)["node_id"], Value("db-1"));
  EXPECT_EQ(response_->error().code(), Errc::unavailable);
  requests_[0].done(row("web-1", "draining"));  // the node has gone
  run(other_, "here", NodeCommand::resume);
  EXPECT_EQ(other_->error().code(), Errc::conflict);
  run(late, "web-1", NodeCommand::resume);
  EXPECT_EQ(late->error().code(), Errc::unavailable);
  EXPECT_EQ(requests_.size(), 2U);
  EXPECT_TRUE(drained_);
}

TEST_F(NodeCommandsTest, forgetting_a_node_that_disappears_meanwhile_succeeds) {
  next_view_ = view_;
  view_ = std::make_shared<const ClusterView>();  // what a second read would return
  forget(response_, "web-1");
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ((**response_)["forgotten"], Value(true));
  EXPECT_EQ(forgotten_, std::vector<std::string>{"web-1"});
}

TEST_F(NodeCommandsTest, a_live_or_unknown_node_cannot_be_forgotten) {
  may_forget_ = fail(Errc::conflict, "alive");
  forget(response_, "web-1");
  EXPECT_EQ(response_->error().code(), Errc::conflict);
  EXPECT_NE(response_->error().detail()["hint"].as_string().find("drain web-1"), std::string::npos);
  forget(response_, "here");
  EXPECT_EQ(response_->error().code(), Errc::conflict);
  forget(response_, "nobody");
  EXPECT_EQ(response_->error().code(), Errc::node_not_found);
  EXPECT_EQ(forgotten_, std::vector<std::string>{"web-1"});
}

TEST_F(NodeCommandsTest, can_be_destroyed_with_pending_commands) {
  running_ = 1;
  {
    NodeCommands acts(peers_, node());
    const auto by = std::make_shared<Caller>();
    acts.run("here", {NodeCommand::drain, 30s, by}, [](const Result<Value>&) {});
  }
  EXPECT_EQ(loop_.timers(), 0U);
}

}  // namespace
}  // namespace p2p
