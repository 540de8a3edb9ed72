#include "leases/other_copies.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// One other node, `old`.
struct CopySearchCase {
  /// Lets `time` pass, gives the answer if a question is due, and returns the verdict after that.
  OtherCopies::Verdict after(std::chrono::seconds time, std::optional<CopyStage> answer) {
    now += time;
    for (const std::string& id : judge().to_ask) others.note_answer(id, answer, now);
    return judge();
  }
  OtherCopies::Verdict judge() { return others.judge(nodes, is_rolling, now); }

  bool is_rolling = true;
  std::vector<OtherCopies::Node> nodes{{"old"}};
  OtherCopies others{};
  Instant now{1h};
};

TEST(OtherCopies, a_rollout_asks_each_node_once_and_waits_for_its_answer) {
  CopySearchCase search;
  EXPECT_EQ(search.judge().to_ask, std::vector<std::string>{"old"});
  EXPECT_TRUE(search.judge().to_ask.empty());
  EXPECT_NE(search.judge().obstacle, "");
  search.others.note_answer("old", CopyStage::none, search.now);
  EXPECT_EQ(search.judge().obstacle, "");
}

TEST(OtherCopies, a_copy_that_is_starting_or_stopping_is_awaited_without_a_limit) {
  CopySearchCase search;
  EXPECT_EQ(search.after(0s, CopyStage::starting).obstacle, "an earlier copy is still starting on old");
  for (int i = 0; i < 3; ++i) {
    const OtherCopies::Verdict verdict = search.after(1h, CopyStage::stopping);
    EXPECT_EQ(verdict.obstacle, "an earlier copy is still stopping on old");
    EXPECT_FALSE(verdict.is_final);
  }
  EXPECT_EQ(search.after(1s, CopyStage::none).obstacle, "");
}

TEST(OtherCopies, a_copy_that_keeps_running_fails_a_rollout_and_delays_any_other_start) {
  for (const bool is_rolling : {true, false}) {
    CopySearchCase search{.is_rolling = is_rolling, .nodes = {{"old", CopyStage::running}}};
    EXPECT_FALSE(search.after(0s, CopyStage::running).is_final);
    const OtherCopies::Verdict verdict = search.after(OtherCopies::longest_running, CopyStage::running);
    EXPECT_NE(verdict.obstacle, "");
    EXPECT_EQ(verdict.is_final, is_rolling);
  }
}

TEST(OtherCopies, a_reported_copy_counts_until_its_silent_node_is_no_longer_alive) {
  CopySearchCase search;
  EXPECT_NE(search.after(0s, CopyStage::running).obstacle, "");
  const OtherCopies::Verdict verdict = search.after(1h, std::nullopt);
  EXPECT_NE(verdict.obstacle, "");
  EXPECT_FALSE(verdict.is_final);
  search.nodes.clear();
  EXPECT_EQ(search.judge().obstacle, "");
}

TEST(OtherCopies, a_node_that_does_not_answer_is_judged_by_its_catalogue) {
  const auto must_wait = [](bool is_rolling, CopyStage listed) {
    CopySearchCase search{.is_rolling = is_rolling, .nodes = {{"old", listed}}};
    return !search.after(0s, std::nullopt).obstacle.empty();
  };
  EXPECT_FALSE(must_wait(true, CopyStage::none));
  EXPECT_TRUE(must_wait(true, CopyStage::running));
  EXPECT_TRUE(must_wait(false, CopyStage::stopping));
  EXPECT_FALSE(must_wait(false, CopyStage::running)) << "a dead holder must not delay its successor";
}

TEST(OtherCopies, outside_a_rollout_a_node_that_lists_no_copy_is_not_asked) {
  CopySearchCase search{.is_rolling = false};
  const OtherCopies::Verdict verdict = search.judge();
  EXPECT_TRUE(verdict.to_ask.empty());
  EXPECT_EQ(verdict.obstacle, "");
}

}  // namespace
}  // namespace p2p
