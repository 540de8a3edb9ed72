#include "deploy/data/data_record.hpp"

#include <map>
#include <random>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/data/data_warnings.hpp"
#include "deploy/placement/copy_survey.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/inherited_copies.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "fleet/left_data.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

using DataIds = std::vector<std::string>;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Optional;

/// The service `db` and the nodes a to c. Changes go through the steps that the writer's table takes.
class DataRecord : public testing::Test {
 protected:
  DataRecord() {
    for (const char* id : {"a", "b", "c"})
      fleet_.push_back(
          {.id = id, .row = {.id = id, .status = "alive", .metadata = {.protocol_level = protocol_level}}});
    table_.deployments.push_back(
        {.service = "db", .package = {}, .rollout = {.status = RolloutStatus::done}});
  }
  Deployment& db() { return table_.deployments.at(0); }
  FleetNode& node(char id) { return fleet_.at(static_cast<std::size_t>(id - 'a')); }
  bool tell(char id, DataNews news) { return record_data_news(db(), node(id).row, news); }

  void commit(const Deployment& next) {
    const Deployment before = std::exchange(db(), from_stored<Deployment>(to_stored(next)).value());
    table_.assign_epochs(0, {});
    note_data_left(before, db());
  }
  Author author() { return {"ada", std::to_string(++changes_)}; }
  Deployment plan(const DataIds& ids, std::optional<WantedCopies> copies = {}) {
    DeploymentRequest request{.service = "db", .package = std::string(64, '1')};
    request.select = selector_of_ids(ids);
    request.copies = copies;
    return plan_deployment(&db(), request, fleet_, author()).value();
  }
  void finish() {
    Deployment done = db();
    done.before.reset();
    done.rollout.status = RolloutStatus::done;
    commit(done);
    for (FleetNode& each : fleet_)
      each.reports["db"].package = db().is_placed_on(each.row) ? db().package : "";
  }
  void deploy(const DataIds& ids, std::optional<WantedCopies> copies = {}) {
    commit(plan(ids, copies));
    finish();
  }
  /// As the writer moves copies.
  void place(const DataIds& ids) {
    Deployment next = db();
    next.select = selector_of_ids(ids);
    commit(next);
  }
  MissedData missed() {
    NodeRows rows;
    for (const FleetNode& each : fleet_) rows.push_back(each.row);
    return missed_data(db(), rows);
  }
  DataIds warnings(const Disruption& change) {
    return left_data_warnings(survey_copies(table_, fleet_, [](const auto&...) { return true; }, {}), change);
  }

  FleetNodes fleet_;
  DeploymentTable table_;
  int changes_ = 0;
};

TEST_F(DataRecord, only_a_node_with_a_copy_can_add_its_data) {
  deploy({"a"});
  EXPECT_EQ(data_news(db(), node('a').row, {.has_files = false}), std::nullopt);
  EXPECT_EQ(data_news(db(), node('a').row, {.has_files = true}), DataNews::found);
  EXPECT_EQ(data_news(db(), node('b').row, {.has_files = true}), std::nullopt);
  EXPECT_FALSE(tell('a', DataNews::lost));
  EXPECT_TRUE(tell('a', DataNews::found));
  EXPECT_THAT(db().data_nodes, ElementsAre("a"));
}

TEST_F(DataRecord, a_loss_counts_once_the_copy_runs_and_stays_until_it_is_accepted) {
  deploy({"a"});
  tell('a', DataNews::found);
  EXPECT_EQ(data_news(db(), node('a').row, {.has_files = false, .began_empty = true}), std::nullopt);
  EXPECT_EQ(data_news(db(), node('a').row, {.has_files = true, .began_empty = true, .is_running = true}),
            DataNews::lost);
  tell('a', DataNews::lost);
  EXPECT_FALSE(tell('a', DataNews::emptied));
  deploy({"a"});
  EXPECT_THAT(missed().lost_on, ElementsAre("a"));
  forget_data(db(), "a");
  EXPECT_FALSE(may_miss_data(db()));
}

TEST_F(DataRecord, no_news_ends_the_entry_of_a_stateful_copy) {
  deploy({"a"});
  db().stateful_packages = {db().package};
  tell('a', DataNews::found);
  EXPECT_FALSE(tell('a', DataNews::emptied));
  EXPECT_EQ(data_news(db(), node('a').row, {.began_empty = true, .is_running = true}), std::nullopt);
}

TEST_F(DataRecord, a_loss_is_reported_during_the_rollout_of_a_version_that_is_not_stateful) {
  deploy({"a", "b"});
  db().package = std::string(64, '2');
  db().stateful_packages = {db().package};
  tell('a', DataNews::found);
  commit(plan({"a", "b"}));
  ASSERT_TRUE(db().is_stateful());
  EXPECT_FALSE(is_stateful_on(db(), "a"));
  EXPECT_TRUE(is_stateful_on(db(), "b"));
  EXPECT_EQ(
      data_news(db(), node('a').row, {.began_empty = true, .is_running = true, .was_unprotected = true}),
      DataNews::lost);
  tell('a', DataNews::lost);
  EXPECT_THAT(missed().lost_on, ElementsAre("a"));
}

TEST_F(DataRecord, a_loss_can_be_accepted_after_the_service_has_become_stateful) {
  deploy({"a"});
  tell('a', DataNews::found);
  tell('a', DataNews::lost);
  db().stateful_packages = {db().package};
  node('a').reports["db"].has_data = true;
  EXPECT_FALSE(may_miss_data(plan_accepted_loss(db(), "a", fleet_).value().next));
}

TEST_F(DataRecord, a_stateful_copy_that_is_moved_causes_no_warning) {
  deploy({"a", "b"}, WantedCopies{1});
  tell('a', DataNews::found);
  db().stateful_packages = {db().package};
  commit(plan_move(db(), "a", "b", fleet_).value().next);
  EXPECT_FALSE(may_miss_data(db()));
}

TEST_F(DataRecord, a_move_leaves_data_behind_until_the_copy_returns) {
  deploy({"a", "b"}, WantedCopies{1});
  tell('a', DataNews::found);
  place({"a", "b"});
  EXPECT_THAT(missed().left_on, IsEmpty());
  place({"b"});
  EXPECT_THAT(missed().left_on, ElementsAre("a"));
  place({});
  EXPECT_THAT(missed().left_on, IsEmpty()) << "nothing runs without it";
  place({"a"});
  EXPECT_THAT(db().data_left_on, IsEmpty());
}

TEST_F(DataRecord, a_replacement_that_fails_leaves_nothing_behind) {
  deploy({"a", "b"}, WantedCopies{1});
  place({"a", "b"});
  tell('b', DataNews::found);
  place({"a"});
  EXPECT_THAT(db().data_left_on, IsEmpty());
}

TEST_F(DataRecord, fewer_copies_are_named_in_the_plan_but_start_nothing_without_data) {
  deploy({"a", "b"});
  tell('b', DataNews::found);
  EXPECT_EQ(removed_data_warning(&db(), plan({"b"}), fleet_), std::nullopt);
  EXPECT_THAT(removed_data_warning(&db(), plan({"a"}), fleet_).value(), HasSubstr("stays behind on b,"));
  tell('a', DataNews::found);
  deploy({"a"});
  EXPECT_THAT(missed().left_on, IsEmpty());
  deploy({"a", "c"});
  EXPECT_THAT(missed().left_on, ElementsAre("b"));
}

TEST_F(DataRecord, a_deployment_elsewhere_leaves_data_behind_unless_it_is_rolled_back) {
  deploy({"a"});
  node('a').reports["db"].has_data = true;  // its news has not arrived
  Deployment next = plan({"b"});
  record_reported_data(db(), fleet_, next);
  commit(next);
  EXPECT_THAT(db().data_left_on, ElementsAre("a"));
  next = db();
  roll_back(next, "it has failed");
  commit(next);
  EXPECT_THAT(db().data_left_on, IsEmpty());
}

TEST_F(DataRecord, a_deployment_to_a_machine_that_is_still_removing_the_service_leaves_data_behind) {
  deploy({"b"});
  deploy({"a"});
  tell('a', DataNews::found);
  node('b').reports["db"].package = db().package;
  deploy({"b"});
  EXPECT_THAT(missed().left_on, ElementsAre("a"));
}

TEST_F(DataRecord, data_is_remembered_after_a_removal_and_after_its_machine_is_forgotten) {
  deploy({"b", "c"});
  tell('b', DataNews::found);
  tell('c', DataNews::found);
  fleet_.pop_back();
  deploy({"a", "b"});
  EXPECT_THAT(missed().left_on, ElementsAre("c"));
  commit(plan_removal(db(), fleet_, author()).value());
  EXPECT_THAT(missed().left_on, IsEmpty());
  deploy({"a"});
  EXPECT_THAT(missed().left_on, ElementsAre("b", "c"));
  EXPECT_THAT(nodes_with_data(db(), fleet_), ElementsAre("b", "c"));
}

TEST_F(DataRecord, a_plan_believes_a_live_machine_and_otherwise_the_table) {
  deploy({"a"});
  const Disruption forgetting{.stopped = {"a"}};
  EXPECT_THAT(warnings(forgetting), IsEmpty()) << "as with release 1.4.0, which reports nothing";
  tell('a', DataNews::found);
  node('a').reports["db"].has_data = false;
  EXPECT_THAT(warnings(forgetting), IsEmpty());
  node('a').is_off = true;
  EXPECT_THAT(warnings(forgetting), ElementsAre(HasSubstr("stays behind on a,")));
  EXPECT_THAT(warnings({.stopped = {"a"}, .service = "db"}), IsEmpty());
  db().stateless_packages = {db().package};
  EXPECT_THAT(warnings(forgetting), IsEmpty());
}

TEST_F(DataRecord, a_plan_that_adds_an_empty_copy_or_drops_one_with_data_is_a_risk_unless_it_is_stateless) {
  deploy({"b"});
  const auto risk = [&](const DataIds& ids) {
    return empty_copy_risk(db(), plan(ids), fleet_).transform([](const Risk& found) { return found.text; });
  };
  EXPECT_EQ(risk({"a"}), std::nullopt);
  tell('b', DataNews::found);
  EXPECT_EQ(risk({"b"}), std::nullopt);
  EXPECT_THAT(risk({"a"}), Optional(HasSubstr("on b would stay behind while a would serve")));
  EXPECT_THAT(risk({"a", "b"}), Optional(HasSubstr("would start on a without the data that it has on b")));
  deploy({"a", "b"});
  tell('a', DataNews::found);
  EXPECT_THAT(risk({"a"}), Optional(HasSubstr("would continue without the data that it has on b")));
  db().stateless_packages = {db().package};
  EXPECT_EQ(risk({"c"}), std::nullopt);
}

TEST_F(DataRecord, a_copy_does_not_move_back_to_outdated_files_without_a_restore) {
  deploy({"a"});
  tell('a', DataNews::found);
  EXPECT_THAT(plan_move(db(), "a", "b", fleet_).error().message(), HasSubstr("on b is empty"));
  node('a').found_files["db"] = node('b').found_files["db"] = true;
  db().rollout.status = RolloutStatus::rolled_back;
  commit(plan_move(db(), "a", "b", fleet_).value().next);
  EXPECT_EQ(node('a').wanted(db()).kind, Wanted::Kind::nothing);
  EXPECT_FALSE(may_miss_data(db()));
  EXPECT_THAT(plan_move(db(), "b", "a", fleet_).error().message(), HasSubstr("of an earlier copy"));
  EXPECT_TRUE(plan_move(db(), "b", "a", fleet_, /*after_restore=*/true));
}

TEST_F(DataRecord, a_first_stateful_deployment_is_a_risk_while_a_machine_cannot_be_asked) {
  db() = undeployed_row("db");
  DeploymentRequest request{.service = "db", .package = std::string(64, '1')};
  request.select = selector_of_ids({"a"});
  request.is_stateful = true;
  for (FleetNode& each : fleet_) each.found_files["db"] = false;
  const auto has_risk = [&] {
    return empty_copy_risk(db(), plan_deployment(nullptr, request, fleet_, author()).value(), fleet_)
        .has_value();
  };
  EXPECT_FALSE(has_risk());
  node('b').is_off = node('b').row.in_inventory = true;
  node('b').row.status = "dead";
  node('b').found_files.clear();
  EXPECT_TRUE(has_risk());
  request.is_stateful = false;
  EXPECT_FALSE(has_risk());
}

TEST_F(DataRecord, separate_files_are_a_problem_unless_they_are_declared_or_inherited) {
  const auto codes = [&] {
    NodeRows rows;
    for (const FleetNode& each : fleet_) rows.push_back(each.row);
    std::vector<ProblemCode> all;
    for (const FeatureProblem& problem : data_problems(db(), rows))
      for (const ProblemCode code :
           {ProblemCode::data_split, ProblemCode::data_pinned, ProblemCode::data_lost})
        if (problem.id.is(code)) all.push_back(code);
    EXPECT_TRUE(all.empty() || may_have_data_problem(db()));
    return all;
  };
  deploy({"a", "b"}, WantedCopies{2});
  tell('a', DataNews::found);
  EXPECT_THAT(codes(), IsEmpty());
  tell('b', DataNews::found);
  EXPECT_THAT(codes(), ElementsAre(ProblemCode::data_split));
  for (auto* const stated : {&db().stateful_packages, &db().stateless_packages}) {
    *stated = {db().package};
    EXPECT_THAT(codes(), IsEmpty());
    stated->clear();
  }
  db().is_renewed = false;
  EXPECT_THAT(codes(), ElementsAre(ProblemCode::data_pinned));
  tell('a', DataNews::lost);
  EXPECT_THAT(codes(), ElementsAre(ProblemCode::data_lost, ProblemCode::data_split));
}

TEST_F(DataRecord, a_restored_table_takes_over_what_a_replica_knows) {
  deploy({"a"});
  DeploymentTable restored = table_;
  tell('a', DataNews::found);
  tell('a', DataNews::lost);
  restored.reconcile(table_);
  EXPECT_THAT(restored.deployments.at(0).data_nodes, ElementsAre("a"));
  EXPECT_THAT(restored.deployments.at(0).data_lost_on, ElementsAre("a"));
}

/// One copy is moved, deployed elsewhere and robbed of its disk at random. The test knows what each disk has.
TEST_F(DataRecord, every_start_without_data_is_reported_and_nothing_else) {
  std::map<std::string, int> situations;
  for (unsigned seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    db() = {.service = "db", .package = {}, .rollout = {.status = RolloutStatus::done}};
    deploy({"a"}, WantedCopies{1});
    std::string holder = "a";
    std::map<std::string, DataSight> sights;
    std::set<std::string> expects_data, lost, left;
    for (int step = 0; step < 60; ++step) {
      const std::string id(1, static_cast<char>('a' + random() % 3));
      const auto action = random() % 5;
      if (action == 0) {
        sights[holder].has_files = true;
      } else if (action <= 2 && id != holder) {
        if (action == 1) {
          place({std::min(id, holder), std::max(id, holder)});
          place({id});
          db().copies->among = selector_of_ids({id});
          finish();
        } else {
          deploy({id}, WantedCopies{1});
        }
        if (expects_data.contains(holder)) left.insert(holder);
        situations["returned"] += static_cast<int>(left.erase(id));
        holder = id;
      } else if (action == 3) {
        sights[id] = {.has_files = false, .began_empty = true};
      } else if (action == 4) {
        forget_data(db(), id);
        expects_data.erase(id);
        situations["accepted"] += static_cast<int>(lost.erase(id) + left.erase(id));
      }
      if (sights[holder].began_empty && expects_data.contains(holder)) lost.insert(holder);
      if (sights[holder].has_files == true) expects_data.insert(holder);
      for (const FleetNode& each : fleet_) {
        DataSight& sight = sights[each.id];
        sight.is_running = each.id == holder;
        if (!db().had_data_on(each.id)) sight.began_empty = false;
        if (const std::optional<DataNews> news = data_news(db(), each.row, sight)) {
          ASSERT_TRUE(record_data_news(db(), each.row, *news));
          ASSERT_FALSE(record_data_news(db(), each.row, *news)) << "repeated news must not cause a write";
        }
        ASSERT_EQ(data_news(db(), each.row, sight), std::nullopt) << "the node must fall silent";
      }
      ASSERT_EQ(db().data_nodes, DataIds(expects_data.begin(), expects_data.end())) << step;
      ASSERT_EQ(missed().lost_on, DataIds(lost.begin(), lost.end())) << step;
      ASSERT_EQ(missed().left_on, DataIds(left.begin(), left.end())) << step;
      situations["lost"] += static_cast<int>(lost.size());
    }
  }
  for (const char* name : {"returned", "accepted", "lost"}) EXPECT_GT(situations[name], 0) << name;
}

}  // namespace
}  // namespace p2p
