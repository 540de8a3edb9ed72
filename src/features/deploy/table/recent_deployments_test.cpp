#include "deploy/table/recent_deployments.hpp"

#include <map>
#include <random>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/rollouts/rollout.hpp"

namespace p2p {
namespace {

/// The table of one service, which is edited as DeploymentStore does it. Versions are single hexadecimal digits.
struct RecordedService {
  RecordedService() { fleet[0].row = {.id = "a", .status = "alive"}; }

  [[nodiscard]] Deployment& row() { return table.deployments.at(0); }
  [[nodiscard]] std::vector<RecentDeployment> entries() { return recent_deployments(row()); }
  /// "2 deploy failed; 1 deploy done"
  [[nodiscard]] std::string summary() {
    std::string text;
    for (const RecentDeployment& entry : entries()) {
      const Value shown = to_response(entry);
      text += fmt::format("{}{} {} {}", text.empty() ? "" : "; ", entry.package.front(),
                          shown["kind"].as_string(), shown["outcome"].as_string());
    }
    return text;
  }

  void edit(const std::function<void()>& change) {
    const DeploymentTable before = table;
    now += std::chrono::seconds(1);
    change();
    if (!is_earlier_release) record_outcomes(before, serialise_table(before).size(), table, now);
    table = parse_table<DeploymentTable>(serialise_table(table)).value();
  }
  bool request(const std::function<Result<Deployment>(const Author&)>& plan, const std::string& commit = {}) {
    bool is_accepted = false;
    edit([&] {
      Result<Deployment> next = plan({"ann", rfc3339(now)});
      is_accepted = next.has_value();
      if (!next) return;
      const Deployment* const current = table.find("web");
      if (!is_earlier_release)
        record_request(current, *next, commit, false, now);
      else if (current != nullptr)
        next->recent = current->recent;
      table.deployments.assign(1, *std::move(next));
    });
    return is_accepted;
  }
  bool deploy(char version, DeploymentRequest wanted = {}) {
    wanted.service = "web";
    wanted.package = std::string(64, version);
    return request([&](const Author& by) { return plan_deployment(table.find("web"), wanted, fleet, by); },
                   wanted.commit);
  }
  bool undo() {
    return request([&](const Author& by) { return plan_rollback(row(), fleet, by); });
  }
  bool remove() {
    return request([&](const Author& by) { return plan_removal(row(), fleet, by); });
  }
  void stop(const std::string& why) {
    edit([&] { stop_rollout(row(), why); });
  }
  /// Ends the rollout, or its automatic rollback.
  void finish(bool is_on_trial = false) {
    edit([&] {
      Rollout& rollout = row().rollout;
      rollout.status =
          std::exchange(rollout.is_rolling_back, false) ? RolloutStatus::rolled_back : RolloutStatus::done;
      rollout.is_on_trial = is_on_trial;
      row().before.reset();
    });
  }

  FleetNodes fleet{FleetNode{.id = "a"}};
  DeploymentTable table;
  WallTime now = WallTime() + std::chrono::hours(500'000);
  bool is_earlier_release = false;  ///< it keeps the entries, but does not update them
};

TEST(RecentDeployments, a_rollback_and_another_number_of_copies_have_the_commit_of_their_version) {
  RecordedService web;
  const std::string commit(40, 'c');
  ASSERT_TRUE(web.deploy('1', {.commit = commit}));
  EXPECT_EQ(web.entries().at(0).finished_at, "");
  web.finish();
  EXPECT_EQ(web.entries().at(0).finished_at, rfc3339(web.now));
  ASSERT_TRUE(web.deploy('2'));
  web.finish();
  ASSERT_TRUE(web.undo());
  web.finish();
  web.fleet[0].row.metadata.protocol_level = 17;
  ASSERT_TRUE(web.deploy('1', {.copies = WantedCopies{1}}));
  EXPECT_EQ(web.summary(), "1 copies running; 1 rollback done; 2 deploy done; 1 deploy done");
  EXPECT_EQ(web.entries().at(0).copies, Value(1));
  for (const RecentDeployment& entry : web.entries())
    EXPECT_EQ(entry.commit, entry.package.front() == '1' ? commit : "");
}

TEST(RecentDeployments, undoing_a_failed_rollout_keeps_its_error) {
  RecordedService web;
  ASSERT_TRUE(web.deploy('1', {.may_roll_back = false}));
  web.stop("it has crashed" + std::string(5000, '!'));
  EXPECT_EQ(web.summary(), "1 deploy failed");
  ASSERT_TRUE(web.undo());
  EXPECT_EQ(web.entries().at(0).finished_at, "");
  web.finish();
  EXPECT_EQ(web.summary(), "1 deploy rolled_back");
  const std::string error = web.entries().at(0).error;
  EXPECT_TRUE(error.starts_with("undone by ann, after: it has crashed!") && error.ends_with("[cut]"))
      << error;
  EXPECT_LE(error.size(), RecentDeployment::max_error);
}

TEST(RecentDeployments, the_words_of_an_error_do_not_make_it_a_rollback) {
  RecordedService web;
  ASSERT_TRUE(web.deploy('1', {.may_roll_back = false}));
  web.stop("by now it has crashed");
  EXPECT_EQ(web.entries().at(0).error, "by now it has crashed");
}

TEST(RecentDeployments, what_an_earlier_release_has_written_is_read_from_the_row) {
  RecordedService web;
  ASSERT_TRUE(web.deploy('1'));
  web.is_earlier_release = true;
  web.finish();
  EXPECT_EQ(web.summary(), "1 deploy done");
  ASSERT_TRUE(web.deploy('2', {.may_roll_back = false}));
  web.stop("it has crashed");
  EXPECT_EQ(web.summary(), "2 deploy failed; 1 deploy superseded");
  web.is_earlier_release = false;
  ASSERT_TRUE(web.deploy('3'));
  web.row().recent.insert(web.row().recent.begin() + 1, {"{", R"({"kind": "of a later release"})"});
  EXPECT_EQ(web.summary(), "3 deploy running; 2 deploy failed; 1 deploy superseded");
}

TEST(RecentDeployments, a_merge_keeps_the_deployments_of_both_replicas) {
  RecordedService restored;
  ASSERT_TRUE(restored.deploy('1'));
  restored.finish();
  RecordedService lost = restored;
  ASSERT_TRUE(lost.deploy('2'));
  lost.finish();
  ASSERT_TRUE(lost.deploy('3'));
  restored.now = lost.now;
  ASSERT_TRUE(restored.deploy('4'));
  for (int times = 0; times < 2; ++times) {
    restored.table.reconcile(lost.table);
    EXPECT_EQ(restored.summary(), "4 deploy running; 3 deploy superseded; 2 deploy done; 1 deploy done");
  }
}

TEST(RecentDeployments, they_give_way_when_the_table_needs_the_room) {
  RecordedService web;
  for (int turn = 0; turn < 25; ++turn) {
    ASSERT_TRUE(web.deploy(turn % 2 == 0 ? '1' : '2', {.commit = std::string(40, 'c')}));
    web.finish();
  }
  ASSERT_EQ(web.row().recent.size(), RecentDeployment::max_count);
  EXPECT_FALSE(web.row().is_recent_cut);
  DeploymentTable table;
  for (std::size_t number = 0; number < DeploymentTable::max_deployments; ++number) {
    table.deployments.push_back(web.row());
    table.deployments.back().service = fmt::format("web{}", number);
    table.deployments.back().recent.clear();
  }
  const auto file_size = [](const DeploymentTable& of) {
    return json::dump(Value(serialise_table(of))).size();
  };
  const DeploymentTable bare = table;
  for (Deployment& row : table.deployments) row.recent = web.row().recent;
  record_outcomes(bare, file_size(bare), table, web.now);
  EXPECT_LE(file_size(table) - file_size(bare),
            RecentDeployment::max_total_bytes + 25 * table.deployments.size());
  for (const Deployment& row : table.deployments) {
    ASSERT_TRUE(row.is_recent_cut);
    ASSERT_EQ(row.recent.at(0), web.row().recent.at(0));
  }
  record_outcomes(DeploymentTable(table), DeploymentTable::max_bytes, table, web.now);
  for (const Deployment& row : table.deployments) ASSERT_TRUE(row.recent.empty());
  EXPECT_EQ(recent_deployments(table.deployments.at(0)).at(0).package, web.row().package);
}

TEST(RecentDeployments, outcomes_are_true_after_any_sequence_of_events) {
  using Outcome = RecentDeployment::Outcome;
  std::map<Outcome, int> seen;
  int failed_trials = 0, full_lists = 0;
  for (unsigned seed = 1; seed <= 10; ++seed) {
    std::mt19937 random(seed);
    RecordedService web;
    web.fleet[0].row.metadata.protocol_level = 17;
    std::vector<std::pair<std::string, Outcome>>
        expected;  // the oldest one first, with the time of its request
    for (int turn = 0; turn < 150; ++turn) {
      SCOPED_TRACE(fmt::format("seed {}, turn {}", seed, turn));
      const bool is_known = !expected.empty(), is_rolling = is_known && web.row().is_rolling();
      const bool is_on_trial = is_known && web.row().rollout.is_on_trial;
      const bool is_returning = is_known && web.row().rollout.is_rolling_back;
      const auto begin = [&](Outcome outcome, Outcome of_trial) {
        if (is_rolling) expected.back().second = Outcome::superseded;
        if (is_on_trial) expected.back().second = of_trial;
        expected.emplace_back(web.row().at, outcome);
      };
      const auto event = is_known ? random() % 10 : 0;
      if (event < 3) {
        const DeploymentRequest wanted{
            .select = {.nodes = {"a"}}, .may_roll_back = random() % 2 == 0, .is_canary = event == 2};
        if (web.deploy("1234"[random() % 4], wanted))
          begin(Outcome::running, web.row().rollout.is_canary ? Outcome::done : Outcome::superseded);
      } else if (event < 7 && is_rolling) {
        web.finish(event == 3 && !is_returning && !web.row().rollout.is_canary &&
                   !web.row().rollout.is_rollback);
        expected.back().second = is_returning ? Outcome::rolled_back : Outcome::done;
      } else if (event == 7 && ((is_rolling && !is_returning) || is_on_trial)) {
        failed_trials += is_on_trial ? 1 : 0;
        web.edit([&] {
          if (std::exchange(web.row().rollout.is_on_trial, false))
            web.row().before = web.row().before_trial();
          stop_rollout(web.row(), "it has crashed");
        });
        expected.back().second = web.row().rollout.may_roll_back ? Outcome::running : Outcome::failed;
      } else if (event == 8 && web.undo()) {
        if (web.row().rollout.is_rolling_back)
          expected.back().second = Outcome::running;
        else
          begin(Outcome::running, Outcome::rolled_back);
      } else if (event == 9 && web.remove()) {
        begin(Outcome::done, Outcome::superseded);
      }
      const std::vector<RecentDeployment> entries = web.entries();
      ASSERT_EQ(entries.size(), std::min(expected.size(), RecentDeployment::max_count));
      full_lists += expected.size() > entries.size() ? 1 : 0;
      for (std::size_t age = 0; age < entries.size(); ++age) {
        const RecentDeployment& entry = entries[age];
        ASSERT_EQ(std::pair(entry.at, entry.outcome), expected[expected.size() - 1 - age]) << web.summary();
        ASSERT_EQ(entry.finished_at.empty(), entry.outcome == Outcome::running) << web.summary();
        ASSERT_EQ(entry.package.size(), 64U);
        ++seen[entry.outcome];
      }
    }
  }
  EXPECT_EQ(seen.size(), 5U);
  EXPECT_GT(failed_trials, 0);
  EXPECT_GT(full_lists, 0);
}

}  // namespace
}  // namespace p2p
