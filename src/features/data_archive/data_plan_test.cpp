#include "data_archive/data_plan.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

Result<DataPlan> plan_for_db(std::vector<KnownCopy> copies, DataOperation operation,
                             const std::string& node = {}, bool is_stateful = true) {
  const ServiceCopies db{.service = "db", .copies = std::move(copies), .is_stateless = !is_stateful};
  return plan_data_transfer({.services = {db}}, {"db", operation, node});
}

TEST(DataPlan, it_names_the_stop_and_the_gap_unless_the_backup_is_live) {
  const DataPlan plan = plan_for_db({{"db-1"}}, DataOperation::backup).value();
  EXPECT_EQ(plan.steps.front(), "stop db on db-1");
  EXPECT_EQ(plan.warnings.size(), 1U);
  EXPECT_TRUE(plan_for_db({{"db-1"}}, DataOperation::live_backup).value().warnings.empty());
  EXPECT_TRUE(plan_for_db({{"db-1"}, {"db-2"}}, DataOperation::backup, "db-1").value().warnings.empty());
}

TEST(DataPlan, among_several_copies_only_a_backup_of_the_one_with_data_needs_no_node) {
  const KnownCopy empty{.node = "db-1"}, filled{.node = "db-2", .has_data = true};
  EXPECT_EQ(plan_for_db({empty, filled}, DataOperation::backup).value().node, "db-2");
  EXPECT_FALSE(plan_for_db({empty, filled}, DataOperation::restore));
  EXPECT_FALSE(plan_for_db({filled, {.node = "db-3", .has_data = true}}, DataOperation::backup));
}

TEST(DataPlan, it_has_a_remedy_only_for_a_copy_that_cannot_become_ready_by_itself) {
  const auto remedy = [](const std::string& reason) {
    return plan_for_db({{"db-1", KnownCopy::State::unready, reason}}, DataOperation::backup).value().remedy;
  };
  EXPECT_EQ(remedy("it lacks a variable: PASSWORD"), "set the variable for db-1");
  EXPECT_EQ(remedy("it is not installed"), "");
}

TEST(DataPlan, only_a_stateless_copy_does_not_move_to_the_machine_of_a_restore) {
  const KnownCopy lost{"db-1", KnownCopy::State::off};
  EXPECT_EQ(plan_for_db({lost}, DataOperation::restore).error().code(), Errc::node_unreachable);
  EXPECT_TRUE(plan_for_db({lost}, DataOperation::restore, "db-2").value().needs_move);
  EXPECT_EQ(plan_for_db({lost}, DataOperation::restore, "db-2", false).error().code(), Errc::conflict);
  EXPECT_FALSE(plan_for_db({lost}, DataOperation::backup, "db-2").value().needs_move);
}

}  // namespace
}  // namespace p2p
