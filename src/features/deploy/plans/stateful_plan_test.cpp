#include "deploy/plans/stateful_plan.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/data/data_record.hpp"
#include "deploy/deploy_kit_test.hpp"
#include "deploy/placement/copy_watch.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/deployment_risks.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "model/previous_release.hpp"

namespace p2p {
namespace {

using test_deploy::message_of;
using testing::HasSubstr;

/// The nodes a to c. Rollouts succeed at once, and each copy then has data.
class StatefulPlans : public testing::Test {
 protected:
  StatefulPlans() {
    for (const char* id : {"a", "b", "c"})
      fleet_.push_back({.id = id,
                        .row = {.id = id,
                                .status = "alive",
                                .metadata = {.protocol_level = previous_release_level},
                                .labels = {{"env", "prod"}}}});
    for (FleetNode& each : fleet_) each.row.in_inventory = true;
  }
  void switch_off(std::size_t index) {
    fleet_.at(index).is_off = true;
    fleet_.at(index).row.status = "dead";
  }
  void inherit(std::size_t index, char version) {
    fleet_.at(index).reports["db"] = {.service = "db", .package = std::string(64, version)};
    fleet_.at(index).found_files["db"] = true;
  }
  static Value accepting(Value body) { return body.set("accept", Array{Value("data")}); }
  static Value on(const char* nodes) { return {{"select", Value{{"nodes", nodes}}}}; }
  static Value prod(const Value& copies) {
    return {{"copies", copies}, {"select", Value{{"labels", "env=prod"}}}};
  }

  /// The nodes that hold it afterwards, or the error.
  std::string store(Result<Deployment> next) {
    if (!next) return next.error().message();
    next->rollout.status = RolloutStatus::done;
    next->before.reset();
    db_ = *std::move(next);
    return holders();
  }
  std::string store(const Result<CopyChange>& change) {
    return change ? store(Result<Deployment>(change->next)) : change.error().message();
  }
  std::string deploy(Value body) {
    body.set("service", "db").set("package", std::string(64, ++version_)).set("stateful", true);
    const DeploymentRequest request = from_request<DeploymentRequest>(body).value();
    const Deployment* const current = db_ ? &*db_ : nullptr;
    const Result<Deployment> next = plan_deployment(current, request, fleet_, author_);
    if (next && !request.accept.covers(Risk::Kind::data))
      for (const Risk& risk : deployment_risks(current, request, *next, fleet_))
        if (risk.kind == Risk::Kind::data) return risk.text;
    std::string outcome = store(next);
    if (!next) return outcome;
    for (const std::string& id : db_->select.exact_ids())
      if (!db_->had_data_on(id)) db_->data_nodes.push_back(id);
    std::ranges::sort(db_->data_nodes);
    return outcome;
  }
  [[nodiscard]] std::string holders() const {
    std::string all;
    if (!db_->package.empty())
      for (const std::string& id : db_->select.exact_ids()) all += id;
    return all;
  }
  /// Lets the writer place copies for an hour.
  std::string placed() {
    CopyWatch watch;
    for (int minute = 0; minute < 60; ++minute)
      if (auto next = watch.advance(
              *db_, fleet_, [](const std::string&) { return true; },
              Instant{} + std::chrono::minutes(minute)))
        db_ = *std::move(next);
    return holders();
  }

  FleetNodes fleet_;
  std::optional<Deployment> db_;
  const Author author_{"ann", "today"};
  char version_ = '0';
};

TEST_F(StatefulPlans, a_copy_stays_on_a_machine_that_is_off_relabelled_or_forgotten) {
  ASSERT_EQ(deploy(prod(1)), "a");
  fleet_[0].row.labels.clear();
  EXPECT_EQ(placed(), "a");
  EXPECT_EQ(deploy(prod(1)), "a");
  switch_off(0);
  EXPECT_EQ(placed(), "a");
  EXPECT_EQ(deploy(Value::object()), "a");
  fleet_.erase(fleet_.begin());
  EXPECT_EQ(placed(), "a");
  EXPECT_THAT(deploy(prod(1)), HasSubstr("its data is on a, which is forgotten"));
  EXPECT_THAT(absent_holders(*db_, fleet_), testing::ElementsAre("a"));
  EXPECT_EQ(store(plan_accepted_loss(*db_, "a", fleet_)), "");
  EXPECT_EQ(placed(), "b");
}

TEST_F(StatefulPlans, another_selection_is_refused_even_after_a_removal) {
  ASSERT_EQ(deploy(on("a")), "a");
  EXPECT_THAT(deploy(on("b")), HasSubstr("its data on a would stay behind while b would serve without it"));
  EXPECT_THAT(deploy(on("b").set("copies", 1)), HasSubstr("would stay behind"));
  store(plan_removal(*db_, fleet_, author_));
  EXPECT_THAT(deploy(on("b")), HasSubstr("would stay behind"));
  store(plan_accepted_loss(*db_, "a", fleet_));
  EXPECT_EQ(deploy(on("b")), "b");
}

TEST_F(StatefulPlans, fewer_copies_keep_one_with_data_and_more_return_to_theirs) {
  ASSERT_EQ(deploy(prod(3)), "abc");
  db_->data_nodes = {"c"};
  EXPECT_THAT(deploy(on("a").set("copies", 1)), HasSubstr("would stay behind"));
  EXPECT_EQ(deploy(prod(1)), "c");
  store(plan_removal(*db_, fleet_, author_));
  EXPECT_EQ(deploy(prod(1)), "c");
}

TEST_F(StatefulPlans, a_further_copy_starts_empty_only_if_that_is_accepted) {
  ASSERT_EQ(deploy(prod(1)), "a");
  EXPECT_THAT(deploy(prod(2)), HasSubstr("would start on b without the data that it has on a"));
  EXPECT_EQ(deploy(accepting(prod(2))), "ab");
  EXPECT_EQ(deploy(prod(2)), "ab");
}

TEST_F(StatefulPlans, a_new_cluster_prefers_the_inherited_copy_to_older_files) {
  fleet_[1].found_files["db"] = true;
  inherit(2, 'f');
  EXPECT_THAT(deploy(on("b")), HasSubstr("its data on c would stay behind"));
  EXPECT_THAT(deploy(on("*")), HasSubstr("would start on a, b without"));
  EXPECT_EQ(deploy(prod(1)), "c");
}

TEST_F(StatefulPlans, an_inherited_copy_that_has_not_looked_counts_as_having_data) {
  inherit(2, 'f');
  fleet_[2].found_files.clear();
  EXPECT_THAT(deploy(on("a")), HasSubstr("its data on c would stay behind"));
  fleet_[2].found_files["db"] = false;
  EXPECT_EQ(deploy(on("a")), "a");
}

TEST_F(StatefulPlans, files_without_a_copy_count_until_they_are_given_up) {
  fleet_[1].found_files["db"] = true;
  EXPECT_THAT(deploy(on("a")), HasSubstr("its data on b would stay behind"));
  ASSERT_EQ(deploy(prod(1)), "b");
  store(plan_removal(*db_, fleet_, author_));
  store(plan_accepted_loss(*db_, "b", fleet_));
  EXPECT_EQ(deploy(on("a")), "a");
}

TEST_F(StatefulPlans, data_that_an_accepted_plan_or_a_late_machine_leaves_is_recorded) {
  inherit(2, 'f');
  ASSERT_EQ(deploy(accepting(on("a"))), "a");
  EXPECT_THAT(db_->data_left_on, testing::ElementsAre("c"));
  EXPECT_EQ(data_news(*db_, fleet_[1].row, {.has_files = true}), std::nullopt);
  ASSERT_EQ(data_news(*db_, fleet_[1].row, {.has_files = true, .is_being_removed = true}), DataNews::found);
  record_data_news(*db_, fleet_[1].row, DataNews::found);
  EXPECT_THAT(db_->data_left_on, testing::ElementsAre("b", "c"));
}

TEST_F(StatefulPlans, a_first_rollout_that_fails_leaves_inherited_copies_as_they_were) {
  inherit(0, 'f');
  inherit(2, 'f');
  const DeploymentRequest request{.service = "db",
                                  .package = std::string(64, 'f'),
                                  .select = {.nodes = {"a", "b"}},
                                  .copies = WantedCopies{2}};
  Deployment next = plan_deployment(nullptr, request, fleet_, author_).value();
  EXPECT_THAT(deployment_risks(nullptr, request, next, fleet_),
              testing::ElementsAre(testing::Field(&Risk::kind, Risk::Kind::data),
                                   testing::Field(&Risk::kind, Risk::Kind::removal)));
  EXPECT_EQ(fleet_[2].wanted(next).kind, Wanted::Kind::as_it_is);
  next.rollout.step = next.rollout.steps;
  roll_back(next, "it has failed");
  EXPECT_EQ(fleet_[0].wanted(next).kind, Wanted::Kind::as_it_is);
  EXPECT_EQ(fleet_[1].wanted(next).kind, Wanted::Kind::own_before);
  EXPECT_EQ(fleet_[2].wanted(next).kind, Wanted::Kind::as_it_is);
}

TEST_F(StatefulPlans, a_selector_is_stored_as_ids) { EXPECT_EQ(deploy(on("*")), "abc"); }

TEST_F(StatefulPlans, a_moved_copy_never_returns_by_a_rollback_or_a_deployment) {
  ASSERT_EQ(deploy(on("a")), "a");
  ASSERT_EQ(deploy(on("a")), "a");
  EXPECT_EQ(store(plan_move(*db_, "", "b", fleet_)), "b");
  EXPECT_THAT(db_->data_nodes, testing::ElementsAre("b"));
  EXPECT_EQ(store(plan_move(*db_, "a", "b", fleet_)), "b");
  EXPECT_EQ(store(plan_rollback(*db_, fleet_, author_, {})), "b");
  db_->rollout.status = RolloutStatus::rolled_back;
  EXPECT_EQ(fleet_[0].wanted(*db_).kind, Wanted::Kind::nothing);
  EXPECT_THAT(deploy(on("*")), HasSubstr("moved away from a"));
  EXPECT_EQ(deploy(accepting(prod(3))), "bc");
  EXPECT_EQ(placed(), "bc");
}

TEST_F(StatefulPlans, a_move_needs_one_source_and_a_machine_that_can_take_the_copy) {
  ASSERT_EQ(deploy(prod(2)), "ab");
  EXPECT_THAT(message_of(plan_move(*db_, "", "c", fleet_)), HasSubstr("name the one to move"));
  EXPECT_THAT(message_of(plan_move(*db_, "a", "b", fleet_)), HasSubstr("already holds a copy"));
  EXPECT_THAT(message_of(plan_move(*db_, "a", "z", fleet_)), HasSubstr("no node z"));
  switch_off(1);
  EXPECT_EQ(store(plan_move(*db_, "", "c", fleet_)), "ac");
  EXPECT_THAT(message_of(plan_move(*db_, "a", "b", fleet_)), HasSubstr("b is off"));
}

TEST_F(StatefulPlans, a_move_is_refused_if_the_copy_would_not_serve_there) {
  ASSERT_EQ(deploy(on("a")), "a");
  const auto refusal = [&] { return message_of(plan_move(*db_, "", "b", fleet_)); };
  fleet_[1].row.state = "draining";
  EXPECT_THAT(refusal(), HasSubstr("p2p_admin resume b"));
  fleet_[1].row.state = fleet_[0].row.state;
  fleet_[1].reports["db"].stated_readiness = Readiness::disabled;
  EXPECT_THAT(refusal(), HasSubstr("still disabled on b"));
  fleet_[1].reports["db"].is_by_hand = true;
  EXPECT_THAT(refusal(), HasSubstr("manually installed"));
}

TEST_F(StatefulPlans, the_only_files_are_not_called_outdated) {
  ASSERT_EQ(deploy(on("a")), "a");
  ASSERT_EQ(store(plan_move(*db_, "", "b", fleet_)), "b");
  fleet_[1].reports["db"].has_data = false;
  EXPECT_THAT(plan_move(*db_, "", "a", fleet_).value().warnings.back(), HasSubstr("returns to the files"));
}

TEST_F(StatefulPlans, there_is_no_loss_to_accept_while_the_folder_has_files) {
  ASSERT_EQ(deploy(on("a")), "a");
  fleet_[0].reports["db"].has_data = true;
  EXPECT_THAT(message_of(plan_accepted_loss(*db_, "a", fleet_)), HasSubstr("has files"));
  EXPECT_THAT(message_of(plan_accepted_loss(*db_, "b", fleet_)), HasSubstr("no data is known on b"));
  db_->data_lost_on = {"a"};
  EXPECT_TRUE(plan_accepted_loss(*db_, "a", fleet_).value().next.data_lost_on.empty());
}

TEST_F(StatefulPlans, a_version_without_the_setting_gets_a_warning) {
  ASSERT_EQ(deploy(on("a")), "a");
  EXPECT_THAT(stateful_warnings(*db_), testing::IsEmpty());
  const DeploymentRequest plain{.service = "db", .package = std::string(64, 'f'), .keeps_selection = true};
  EXPECT_THAT(stateful_warnings(plan_deployment(&*db_, plain, fleet_, author_).value()),
              testing::ElementsAre(HasSubstr("lacks `stateful = true`")));
}

TEST_F(StatefulPlans, a_version_without_the_setting_is_refused_while_a_copy_waits_for_its_data) {
  const DeploymentRequest plain{.service = "db", .package = std::string(64, 'f'), .keeps_selection = true};
  ASSERT_EQ(deploy(on("a")), "a");
  ASSERT_EQ(store(plan_deployment(&*db_, plain, fleet_, author_)), "a");
  ASSERT_EQ(deploy(on("a")), "a");
  fleet_[0].reports["db"].has_data = false;
  EXPECT_THAT(message_of(plan_deployment(&*db_, plain, fleet_, author_)),
              HasSubstr("its data on a is missing"));
  EXPECT_THAT(message_of(plan_rollback(*db_, fleet_, author_, {})), HasSubstr("its data on a is missing"));
  store(plan_accepted_loss(*db_, "a", fleet_));
  EXPECT_TRUE(plan_rollback(*db_, fleet_, author_, {}));
}

TEST_F(StatefulPlans, a_move_warns_of_the_files_of_a_copy_that_was_dropped) {
  const auto warns = testing::Contains(HasSubstr("starts with those outdated files"));
  ASSERT_EQ(deploy(prod(2)), "ab");
  EXPECT_THAT(deploy(prod(1)), HasSubstr("would continue without the data that it has on b"));
  ASSERT_EQ(deploy(accepting(prod(1))), "a");
  EXPECT_THAT(plan_move(*db_, "a", "b", fleet_).value().warnings, warns);
  EXPECT_THAT(plan_move(*db_, "a", "c", fleet_).value().warnings, testing::Not(warns));
}

TEST_F(StatefulPlans, the_last_move_survives_a_merge_whichever_row_wins) {
  const auto move_to = [&](const char* node) {
    Deployment next = plan_move(*db_, "", node, fleet_).value().next;
    stamp_moves(*db_, next, {});
    return *(db_ = from_stored<Deployment>(to_stored(next)).value());
  };
  const auto merge = [&](const Deployment& winner, const Deployment& loser) {
    DeploymentTable table{1, {{winner}}};
    table.reconcile({1, {{loser}}});
    db_ = *table.find("db");
    return holders();
  };
  ASSERT_EQ(deploy(prod(1)), "a");
  const Deployment backup = *db_, moved = move_to("b"), returned = move_to("a");
  EXPECT_EQ(merge(backup, moved), "b");
  EXPECT_EQ(fleet_[0].wanted(*db_).kind, Wanted::Kind::nothing);
  EXPECT_TRUE(db_->had_data_on("b"));
  EXPECT_EQ(merge(moved, backup), "b");
  EXPECT_EQ(merge(moved, returned), "a");
  EXPECT_EQ(merge(returned, moved), "a");
  EXPECT_THAT(db_->moved_from, testing::ElementsAre("b"));
}

}  // namespace
}  // namespace p2p
