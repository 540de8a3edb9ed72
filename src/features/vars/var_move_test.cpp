#include <gmock/gmock.h>

#include "vars/var_commands.hpp"
#include "vars/var_request.hpp"

namespace p2p {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;

/// The secret KEY is set for a and b, which run shop. The machine c runs nothing.
class VarMoves : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster.machines = {{"a", {{"env", "prod"}}}, {"b", {{"env", "prod"}}}, {"c", {}}};
    for (const char* id : {"a", "b"})
      cluster.reports.emplace(id, VarReport{.is_busy = false, .uses = {{"shop", "KEY"}}});
    cluster.reports.emplace("c", VarReport{.is_busy = false});
    ASSERT_TRUE(plan(
        R"({"set": [{"name": "KEY", "value": "Hunter-42"}], "nodes": ["a", "b"], "for": ["shop", "blog"]})"));
    end({});
  }
  Result<std::vector<std::string>> plan(const char* body) {
    const auto request = from_request<VarRequest>(Value::from_json(body));
    const Result<VarRemarks> remarks = request ? request->plan(table, cluster) : fail(request.error());
    if (!remarks) return fail(remarks.error());
    return remarks->warnings;
  }
  void end(const std::string& error) {
    table.decide(error);
    table.changes.back().phase = VarChange::Phase::ended;
  }
  [[nodiscard]] std::string values() const {
    std::string all;
    for (const RuleMachine& machine : cluster.machines) {
      const VarEntries own = table.entries_on(machine);
      const auto chosen = choose_var(own, machine.id, "KEY", "shop");
      all += (chosen ? (*chosen)->value : "none") + ' ';
    }
    return all;
  }

  VarTable table;
  VarRequest::Cluster cluster;
};

TEST_F(VarMoves, a_machine_with_both_selections_has_one_value_throughout_and_no_response_shows_it) {
  const auto warnings = plan(R"({"move": ["KEY"], "nodes": ["b", "c"]})");
  ASSERT_TRUE(warnings);
  EXPECT_THAT(*warnings, ::testing::IsSupersetOf({HasSubstr("extends the secret KEY to c"),
                                                  HasSubstr("withdraws the secret KEY from a"),
                                                  HasSubstr("shop still needs KEY, but loses it on a")}));
  EXPECT_THAT(to_response(table.changes.back()).to_json(), Not(HasSubstr("Hunter")));
  EXPECT_EQ(table.changes.back().title(), "KEY --node 'b,c' version 2");
  ASSERT_EQ(table.changes.back().machines.size(), 3U);
  table.changes.back().machines[1].state = VarChange::State::trying;
  EXPECT_EQ(values(), "Hunter-42 Hunter-42 none ");
  end({});
  EXPECT_EQ(values(), "none Hunter-42 Hunter-42 ");
  EXPECT_TRUE(table.entries.back().is_secret);
  EXPECT_THAT(table.entries.back().services, ::testing::ElementsAre("blog", "shop"));
}

TEST_F(VarMoves, an_undone_move_leaves_the_source) {
  ASSERT_TRUE(plan(R"({"move": ["KEY"], "nodes": ["c"]})"));
  end("refused");
  EXPECT_EQ(values(), "Hunter-42 Hunter-42 none ");
}

TEST_F(VarMoves, a_move_neither_exposes_a_secret_nor_guesses_nor_overwrites) {
  for (
      const char* body :
      {R"({"move": ["KEY"], "nodes": ["a*"]})", R"({"move": ["KEY"], "nodes": ["later"]})",
       R"({"move": ["OTHER"], "nodes": ["a"]})", R"({"move": ["KEY"], "nodes": ["a"], "from": {}})",
       R"({"move": ["KEY"], "nodes": ["a"], "from": {"nodes": ["b"]}})",
       R"({"move": ["KEY"], "nodes": ["a"], "from": {"nodes": ["a", "b"], "tags": ["x"]}})",
       R"({"move": ["KEY"], "nodes": ["a"], "for": ["other"]})",
       R"({"remove": ["KEY"], "nodes": ["a"], "from": {"nodes": ["a", "b"]}})",
       R"({"set": [{"name": "KEY", "value": "x", "secret": false}], "nodes": ["a"], "from": {"nodes": ["a", "b"]}})"})
    EXPECT_FALSE(plan(body)) << body;
  ASSERT_TRUE(plan(R"({"set": [{"name": "KEY", "value": "Other-42"}], "nodes": ["c"], "for": ["shop"]})"));
  end({});
  EXPECT_THAT(plan(R"({"move": ["KEY"], "labels": ["env=prod"]})").error().message(),
              HasSubstr("--from-node"));
  EXPECT_EQ(plan(R"({"move": ["KEY"], "nodes": ["c"], "from": {"nodes": ["b", "a"]}})").error().code(),
            Errc::conflict);
  EXPECT_EQ(values(), "Hunter-42 Hunter-42 Other-42 ");
}

TEST_F(VarMoves, a_value_that_a_restore_has_brought_back_is_not_moved) {
  cluster.reports.at("a")->newer = {table.entries.front().key()};
  EXPECT_EQ(plan(R"({"move": ["KEY"], "nodes": ["c"]})").error().code(), Errc::conflict);
}

TEST_F(VarMoves, a_removed_machine_and_the_value_that_it_knew_are_replaced_in_one_change) {
  cluster.machines.erase(cluster.machines.begin());
  EXPECT_THAT(
      plan(R"({"set": [{"name": "KEY", "value": "Fresh-42"}], "nodes": ["a", "b"]})").error().message(),
      HasSubstr("`p2p_admin var move KEY --from-node a --from-node b --node b`"));
  ASSERT_TRUE(plan(
      R"({"set": [{"name": "KEY", "value": "Fresh-42"}], "nodes": ["b"], "from": {"nodes": ["a", "b"]}})"));
  end({});
  EXPECT_EQ(values(), "Fresh-42 none ");
}

TEST_F(VarMoves, each_way_to_take_a_value_away_names_the_service_that_reads_it) {
  for (
      const char* body :
      {R"({"remove": ["KEY"], "nodes": ["a", "b"]})", R"({"move": ["KEY"], "nodes": ["c"]})",
       R"({"keep": ["KEY"], "nodes": ["a", "b"], "for": ["blog"], "replace_for": true})",
       R"({"set": [{"name": "KEY", "value": "rival", "secret": false}], "nodes": ["a", "b", "c"], "for": ["shop"]})"}) {
    const std::vector<std::string> warnings = plan(body).value();
    EXPECT_THAT(warnings, Contains("shop still needs KEY, but loses it on a, b")) << body;
    EXPECT_THAT(warnings, Not(Contains(HasSubstr("blog")))) << body;
    end("undone");
  }
  cluster.reports.erase("b");
  EXPECT_THAT(*plan(R"({"move": ["KEY"], "nodes": ["a"]})"), Contains(HasSubstr("shop loses KEY on b")));
}

TEST_F(VarMoves, a_shared_value_that_fails_names_the_way_to_change_it_and_a_slow_machine_is_named) {
  ASSERT_TRUE(plan(R"({"set": [{"name": "KEY", "value": "Fresh-42"}], "nodes": ["a", "b"]})"));
  VarRollout rollout;
  const auto advance = [&](int seconds, VarProgress::Kind kind) {
    const auto look = [&](const std::string&) {
      return VarProgress{
          .kind = kind, .note = "shop logs in", .instance = "1", .may_read = true, .is_about_service = true};
    };
    return rollout.advance(table, look, Instant() + std::chrono::seconds(seconds));
  };
  ASSERT_TRUE(advance(0, VarProgress::Kind::fine));
  EXPECT_FALSE(advance(1, VarProgress::Kind::busy));
  EXPECT_EQ(rollout.waits_for(), "");
  EXPECT_FALSE(advance(4, VarProgress::Kind::busy));
  EXPECT_EQ(rollout.waits_for(), "a: shop logs in");
  ASSERT_TRUE(advance(5, VarProgress::Kind::failed));
  EXPECT_THAT(table.changes.back().error, HasSubstr("--force"));
}

TEST_F(VarMoves, a_fault_of_the_machine_is_no_reason_to_force_a_shared_value) {
  ASSERT_TRUE(plan(R"({"set": [{"name": "KEY", "value": "Fresh-42"}], "nodes": ["a", "b"]})"));
  VarRollout rollout;
  for (const auto kind : {VarProgress::Kind::fine, VarProgress::Kind::failed})
    ASSERT_TRUE(rollout.advance(
        table, [&](const std::string&) { return VarProgress{kind, "disk full", "1", true}; }, {}));
  EXPECT_EQ(table.changes.back().error, "a: disk full");
}

TEST_F(VarMoves, a_lost_move_is_repeated_only_if_the_latest_value_is_the_stored_one) {
  const std::string from = table.entries.front().key();
  const std::string to = VarEntry{.name = "KEY", .selection = {.nodes = {"b", "c"}}}.key();
  const char* const move = R"({"move": ["KEY"], "nodes": ["b", "c"]})";
  VarReport &b = *cluster.reports.at("b"), &c = *cluster.reports.at("c");
  b.newer = {from, to};
  b.lost = {{from, 7}, {to, 7}};
  EXPECT_FALSE(plan(move));
  b.lost.back().source = from;
  c.newer = {to};
  EXPECT_FALSE(plan(move));
  c.lost = {{to, 8}};
  EXPECT_FALSE(plan(move));
  c.lost = {{to, 7}};
  ASSERT_TRUE(plan(move));
  end({});
  EXPECT_EQ(values(), "none Hunter-42 Hunter-42 ");
}

TEST(VarCommands, the_advice_after_a_lost_move_keeps_the_stored_value) {
  const VarEntry old{.name = "KEY", .selection = {.labels = {"env=prod"}}, .value = "one", .is_secret = true};
  const VarEntry removal{.name = "KEY", .selection = old.selection, .is_removed = true};
  VarEntry moved{.name = "KEY", .selection = {.nodes = {"a"}}, .value = "one", .is_secret = true};
  EXPECT_EQ(lost_var_advice("KEY", {removal, moved}, {old}, "a"),
            "`p2p_admin var move KEY --from-label env=prod --node a`");
  moved.value = "two";
  EXPECT_EQ(lost_var_advice("KEY", {removal, moved}, {old}, "a"),
            "`p2p_admin var set KEY --from-label env=prod --node a`");
  EXPECT_EQ(lost_var_advice("KEY", {moved}, {removal}, "a"), "`p2p_admin var set KEY --node a`");
  EXPECT_THAT(lost_var_advice("KEY", {removal}, {old}, "b"), HasSubstr("run that instead"));
}

TEST(VarCommands, withdrawing_a_name_never_widens_an_entry_or_collides_with_another) {
  const auto command = [](Selection selection) {
    const VarEntries all{{.name = "KEY", .selection = {.nodes = {"b"}}}};
    return var_withdrawal_command(all, {.name = "KEY", .selection = std::move(selection)}, {"a"});
  };
  EXPECT_EQ(command({{"a"}, {"env=prod"}}), "p2p_admin var rm KEY --node a --label env=prod");
  EXPECT_EQ(command({{"!b", "a"}}), "p2p_admin var rm KEY --node '!b' --node a");
  EXPECT_EQ(command({{"a", "b"}}), "p2p_admin var move KEY --from-node a --from-node b --node b --node '!a'");
  EXPECT_EQ(
      command({{"a", "b"}, {"env=p*"}}),
      "p2p_admin var move KEY --from-node a --from-node b --from-label 'env=p*' --node b --label 'env=p*'");
}

}  // namespace
}  // namespace p2p
