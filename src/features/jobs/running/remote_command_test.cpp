#include "jobs/running/remote_command.hpp"

#include <gtest/gtest.h>

#include "bridge/bridge_harness_test.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct RecordingCommand final : RemoteCommandListener {
  void on_output(std::size_t, const Value&) override {}
  void on_end(std::size_t, CommandEnd value) override { end = std::move(value); }
  void on_found(std::size_t) override { end.reset(); }
  [[nodiscard]] std::size_t room() override { return free; }

  std::optional<CommandEnd> end;
  std::size_t free = 1000;
};

/// A command on web-1, whose responses the test makes up.
class RemoteCommandTest : public testing::Test {
 protected:
  RemoteCommandTest() {
    const std::size_t room = std::exchange(listener_.free, 0);  // so that no read accompanies the start
    command_.start(Value{{"job", "job-1"}});
    node_.executor.run_ready();
    listener_.free = room;
  }

  /// A stop that nobody waits for keeps itself alive until it ends.
  ~RemoteCommandTest() override {
    node_.runner.fail_all();
    node_.executor.run_ready();
  }

  /// The methods that were called so far.
  [[nodiscard]] std::string called() const {
    std::string all;
    for (const FakeRemote::Sent& request : cluster_.remote.sent) all += request.path.substr(7) + ' ';
    return all;
  }
  void respond(Result<Value> result) {
    cluster_.remote.respond(std::move(result));
    node_.executor.run_ready();
  }
  /// The connection broke: the request may have arrived or not.
  void lose_connection() {
    respond(fail(Errc::node_unreachable, "the connection broke", Value{{"sent", true}}));
  }
  void respond_unknown(std::chrono::milliseconds uptime) {
    respond(fail(Errc::not_found, "no command", Value{{"uptime_ms", uptime.count()}}));
  }
  std::chrono::seconds seconds_until_lost() {
    std::chrono::seconds waited{0};
    for (lose_connection(); !listener_.end && waited < 2min; ++waited) {
      node_.executor.advance(1s);
      lose_connection();
    }
    return waited;
  }
  [[nodiscard]] std::optional<Certainty> certainty() const {
    return listener_.end.transform([](const CommandEnd& end) { return end.certainty; });
  }

  FakeCluster cluster_;
  FakeNode& node_ = cluster_.node;
  bool is_up_ = true;
  Peers peers_{node_.executor, "node-1", {.rpc = &node_.rpc}};
  CommandCalls calls_{node_.executor, peers_, [this](const std::string&) { return is_up_; }, {}};
  RecordingCommand listener_;
  RemoteCommand command_{calls_, {"job-1", 0, FakeNode::request("a/b").caller}, {.id = "web-1"}, listener_};
};

TEST_F(RemoteCommandTest, is_read_from_where_the_last_read_ended) {
  respond(Value{{"started", true}});
  respond(Value{{"next", 17}});
  EXPECT_EQ(called(), "start_command read_command read_command ");
  EXPECT_TRUE(cluster_.remote.sent.back().params.contains(R"("after":17)"));
}

TEST_F(RemoteCommandTest, a_start_that_did_not_arrive_is_repeated) {
  node_.executor.advance(2s);
  lose_connection();
  respond_unknown(1h);
  node_.executor.advance(1s);
  EXPECT_EQ(called(), "start_command read_command start_command read_command ");
  EXPECT_FALSE(listener_.end);
}

TEST_F(RemoteCommandTest, a_start_is_not_repeated_when_the_node_was_restarted_since) {
  node_.executor.advance(10s);
  lose_connection();
  respond_unknown(3s);
  node_.executor.advance(10s);
  EXPECT_EQ(called(), "start_command read_command ") << "it may have run";
  EXPECT_EQ(certainty(), Certainty::unknown);
}

TEST_F(RemoteCommandTest, a_node_that_takes_no_calls_is_lost_even_while_gossip_knows_it_as_alive) {
  respond(Value{{"started", true}});
  EXPECT_EQ(seconds_until_lost(), RemoteCommand::long_grace);
  EXPECT_EQ(certainty(), Certainty::lost);
}

TEST_F(RemoteCommandTest, a_lost_node_gets_the_cancel_and_tells_the_end_when_it_returns) {
  respond(Value{{"started", true}});
  is_up_ = false;
  EXPECT_EQ(seconds_until_lost(), RemoteCommand::short_grace);
  command_.cancel();
  lose_connection();
  const std::size_t before = called().size();
  node_.executor.advance(1h);
  is_up_ = true;
  node_.executor.advance(1s);
  EXPECT_EQ(called().substr(before), "stop_command read_command ");
  respond(Value{{"ended", Value{{"status", "cancelled"}}}});
  EXPECT_EQ(certainty(), Certainty::ran);
}

TEST_F(RemoteCommandTest, without_room_it_only_shows_that_it_is_still_there) {
  respond(Value{{"started", true}});
  listener_.free = 0;
  respond(Value{{"next", 17}});
  node_.executor.advance(9s);
  EXPECT_EQ(called(), "start_command read_command ");
  node_.executor.advance(1s);
  EXPECT_TRUE(cluster_.remote.sent.back().params.contains(R"("max_bytes":0)"));
}

TEST_F(RemoteCommandTest, waits_for_a_node_that_is_not_known_again_after_a_restart) {
  listener_.free = 0;
  const auto respond_no_node = [&] { respond(fail(Errc::node_not_found, "no node web-1 is known here")); };
  respond_no_node();
  EXPECT_FALSE(listener_.end);
  node_.executor.advance(1s);
  EXPECT_EQ(called(), "start_command start_command ");
  for (int i = 0; i < 90 && !listener_.end; ++i) {
    respond_no_node();
    node_.executor.advance(1s);
  }
  EXPECT_EQ(certainty(), Certainty::not_run);
}

TEST_F(RemoteCommandTest, an_error_before_the_start_is_final) {
  respond(fail(Errc::overloaded, "8 commands run already"));
  EXPECT_EQ(called(), "start_command ");
  EXPECT_EQ(certainty(), Certainty::not_run);
  EXPECT_EQ(listener_.end.value_or(CommandEnd{}).error, "8 commands run already");
}

TEST_F(RemoteCommandTest, a_node_whose_labels_are_unknown_is_sent_nothing_of_a_job_with_stored_variables) {
  calls_.protocol_level = [](const std::string&) { return 1; };
  RecordingCommand listener;
  RemoteCommand command(calls_, {"job-2", 0, FakeNode::request("a/b").caller}, {.id = "web-1"}, listener);
  command.start(Value{{"job", "job-2"}, {"vars", Value::array({"KEY"})}});
  node_.executor.run_ready();
  EXPECT_EQ(called(), "start_command ") << "that of the other job";
  const CommandEnd end = listener.end.value_or(CommandEnd{});
  EXPECT_EQ(end.certainty, Certainty::not_run);
  EXPECT_TRUE(end.error.contains("KEY was not sent")) << end.error;
}

}  // namespace
}  // namespace p2p
