#include "deploy/maintenance/restart_turns.hpp"

#include <gmock/gmock.h>

namespace p2p {
namespace {

class RepairClaims : public testing::Test {
 protected:
  /// Returns the obstacle, which is empty if the claim is granted.
  std::string ask(const std::string& node, bool has_begun = false, const std::string& service = "shop") {
    const ReservationRequest request{.claims = {{.node = node,
                                                 .kind = MachineClaim::Kind::repair,
                                                 .has_begun = has_begun,
                                                 .services = {service}}}};
    const Clearance clearance = turns_.decide(
        ReservationRequest::read(request.to_value()).value().claims.at(0), table_, circumstances_, now_);
    EXPECT_EQ(clearance.obstacle.empty(), clearance.verdict == Clearance::Verdict::granted);
    return clearance.obstacle;
  }

  RestartTurns turns_;
  DeploymentTable table_;
  RestartTurns::Circumstances circumstances_;
  Instant now_{};
};

TEST_F(RepairClaims, one_copy_of_each_service_has_the_turn_for_as_long_as_it_asks) {
  EXPECT_EQ(ask("a"), "");
  EXPECT_EQ(ask("b", false, "mail"), "");
  for (int repeats = 0; repeats < 5; ++repeats) {
    now_ += RestartTurns::claim_time / 2;
    EXPECT_EQ(ask("b"), "the copy on a has the turn");
    EXPECT_EQ(ask("a", true), "");
  }
  EXPECT_NE(ask("a"), "") << "the others get their chance before its next restart";
  now_ += RestartTurns::claim_time;
  EXPECT_EQ(ask("b"), "");
}

TEST_F(RepairClaims, a_new_writer_first_learns_of_the_running_restart) {
  circumstances_.has_settled = false;
  EXPECT_EQ(ask("b"), "the writer has only just started");
  EXPECT_EQ(ask("a", true), "");
  circumstances_.has_settled = true;
  EXPECT_EQ(ask("b"), "the copy on a has the turn");
}

TEST_F(RepairClaims, rollouts_moves_and_planned_work_go_first) {
  ASSERT_TRUE(table_.add({.service = "shop", .package = "one", .copies = Copies{.count = 1}}));
  Deployment& shop = *table_.find("shop");
  EXPECT_EQ(ask("a"), "a rollout is running");
  shop.rollout.status = RolloutStatus::done;
  shop.epochs = {{"a", 1}, {"b", 2}};
  EXPECT_EQ(ask("a"), "a copy is being moved");
  shop.epochs.erase("b");
  shop.moves["a"] = CopyMove::stopping;
  EXPECT_EQ(ask("a"), "a copy is being moved");
  shop.moves.clear();
  circumstances_.is_machine_reserved = true;
  EXPECT_EQ(ask("a"), "its machine is being restarted or drained");
  circumstances_.is_machine_reserved = false;
  EXPECT_EQ(ask("a"), "");
}

TEST_F(RepairClaims, a_malformed_claim_is_refused) {
  EXPECT_EQ(turns_.decide({.node = "a"}, table_, {}, now_).verdict, Clearance::Verdict::refused);
  EXPECT_NE(ask("a", true, std::string(300, 'x')), "");
}

}  // namespace
}  // namespace p2p
