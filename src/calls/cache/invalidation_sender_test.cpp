#include "cache/invalidation_sender.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

class InvalidationSenderTest : public testing::Test {
 protected:
  struct Sent {
    std::string node, words;
    InvalidationSender::Done done;
  };

  ManualClock clock;
  ManualExecutor loop{clock};
  std::vector<Sent> sent;
  std::vector<std::string> published;
  InvalidationSender sender{
      loop,
      [this](const std::string& node, const Value& words, InvalidationSender::Done done) {
        sent.push_back({node, json::dump(words), std::move(done)});
      },
      [this](const std::vector<std::string>& nodes, const Value& words) {
        for (const std::string& node : nodes) published.push_back(node + json::dump(words));
      }};
  void SetUp() override { sender.cluster_changed({{"a", true}, {"b", true}}); }
  void respond(std::size_t at, const Result<Value>& result = Value()) {
    std::exchange(sent[at].done, {})(result);
  }
};

const Value by_method{{"method", "x/y"}}, by_tag{{"tag", "t"}};

TEST_F(InvalidationSenderTest, every_node_gets_it_and_later_ones_are_batched) {
  sender.send_to_all(by_method);
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(sent[0].node + sent[1].node, "ab");
  EXPECT_EQ(sent[0].words, R"([{"method":"x/y"}])");
  sender.send_to_all(by_tag);
  sender.send_to_all(Value::array({by_method, by_method}));
  EXPECT_EQ(sent.size(), 2u);
  respond(0);
  loop.advance(InvalidationSender::min_interval);
  ASSERT_EQ(sent.size(), 3u) << "b has not answered yet";
  EXPECT_EQ(sent[2].words, R"([{"tag":"t"},{"method":"x/y"}])");
}

TEST_F(InvalidationSenderTest, it_is_sent_again_after_a_timeout_but_not_after_a_refusal) {
  sender.send_to_all(by_method);
  respond(0, fail(Errc::node_unreachable, "gone"));
  respond(1, fail(Errc::method_not_found, "an older version"));
  sender.send_to_all(by_tag);
  loop.advance(InvalidationSender::retry_delay);
  ASSERT_EQ(sent.size(), 4u);
  EXPECT_EQ(sent[2].node + sent[2].words, R"(b[{"tag":"t"}])");
  EXPECT_EQ(sent[3].node + sent[3].words, R"(a[{"method":"x/y"},{"tag":"t"}])");
  EXPECT_EQ(published, (std::vector<std::string>{R"(a[{"method":"x/y"}])"})) << "perhaps another way is open";
}

TEST_F(InvalidationSenderTest, a_dead_node_gets_it_when_it_returns_and_a_forgotten_one_never) {
  sender.cluster_changed({{"a", false}, {"b", true}});
  sender.send_to_all(by_method);
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_EQ(sent[0].node, "b");
  EXPECT_EQ(published, (std::vector<std::string>{R"(a[{"method":"x/y"}])"}));
  sender.cluster_changed({{"a", true}});
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(sent[1].node + sent[1].words, R"(a[{"method":"x/y"}])");
  respond(0, fail(Errc::node_unreachable, "forgotten meanwhile"));
  loop.advance(10s);
  EXPECT_EQ(sent.size(), 2u);
}

TEST_F(InvalidationSenderTest, a_node_that_dies_during_the_request_gets_it_after_its_return) {
  sender.send_to_all(by_method);
  sender.cluster_changed({{"a", false}, {"b", true}});
  respond(0, fail(Errc::node_unreachable, "gone"));
  loop.advance(10s);
  EXPECT_EQ(sent.size(), 2u);
  sender.cluster_changed({{"a", true}, {"b", true}});
  ASSERT_EQ(sent.size(), 3u);
  EXPECT_EQ(sent[2].node + sent[2].words, R"(a[{"method":"x/y"}])");
}

TEST_F(InvalidationSenderTest, parameters_are_sent_but_never_published) {
  sender.cluster_changed({{"a", false}, {"b", true}});
  sender.send_to_all(Value{{"method", "x/y"}, {"params", Value{{"user", "alice"}}}});
  EXPECT_TRUE(sent.at(0).words.contains("alice"));
  respond(0, fail(Errc::timeout, "slow"));
  EXPECT_EQ(published, (std::vector<std::string>{R"(a[{"method":"x/y"}])", R"(b[{"method":"x/y"}])"}));
}

TEST_F(InvalidationSenderTest, too_many_entries_are_merged_into_broader_ones) {
  sender.send_to_all(by_method);
  for (int i = 0; i < 5'000; ++i) sender.send_to_all(Value{{"method", "x/y"}, {"params", Value{{"i", i}}}});
  respond(0);
  loop.advance(InvalidationSender::min_interval);
  const auto words = json::parse(sent[2].words).value();
  EXPECT_LE(words.size(), InvalidationSender::max_entries);
  EXPECT_EQ(words[0], by_method) << "all results of the method";
}

TEST_F(InvalidationSenderTest, late_responses_of_a_forgotten_node_are_harmless) {
  sender.send_to_all(by_method);
  sender.cluster_changed({{"b", true}});
  sender.cluster_changed({{"a", true}, {"b", true}});
  sender.send_to_all(by_tag);
  ASSERT_EQ(sent.size(), 3u);
  respond(0, fail(Errc::node_unreachable, "gone"));
  respond(2, fail(Errc::node_unreachable, "gone"));
  loop.advance(InvalidationSender::retry_delay);
  ASSERT_EQ(sent.size(), 4u);
  EXPECT_EQ(sent[3].node + sent[3].words, R"(a[{"tag":"t"}])");
}

TEST_F(InvalidationSenderTest, too_many_tags_are_merged_into_all) {
  sender.send_to_all(by_method);
  for (int i = 0; i < 5'000; ++i) sender.send_to_all(Value{{"tag", std::to_string(i)}});
  respond(0);
  loop.advance(InvalidationSender::min_interval);
  const auto words = json::parse(sent[2].words).value();
  EXPECT_LE(words.size(), InvalidationSender::max_entries);
  EXPECT_EQ(words[0], Value({{"all", true}}));
}

}  // namespace
}  // namespace p2p
