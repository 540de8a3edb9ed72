#include "auth/access_merge.hpp"

#include <functional>
#include <set>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

constexpr WallTime backup_day{1'766'000'000s};

/// The table with a change of this start of the coordinator.
template <class Edit>
AccessTable changed(AccessTable table, const std::string& writer, Edit edit) {
  table.begin_version(writer);
  EXPECT_TRUE(edit(table));
  return AccessTable::parse(table.serialise().reveal()).value();
}

auto adding(const char* name, WallTime at = backup_day) {
  return
      [=](AccessTable& table) { return table.add_user({.name = name, .role = Role::admin, .created = at}); };
}

auto removing(const char* name) {
  return [=](AccessTable& table) { return table.remove_user(name, backup_day + 1h); };
}

/// As an earlier release writes it.
AccessTable earlier_table(int version, std::string_view users, std::string_view revoked_subjects = "") {
  const std::string key(43, 'A');
  std::string rows;
  for (const char name : users)
    rows += std::string(rows.empty() ? "" : ",") + R"({"name":")" + name +
            R"(","role":"admin","created":1700000000,"keys":[],"api_keys":[]})";
  return AccessTable::parse(R"({"format":1,"version":)" + std::to_string(version) + R"(,"users":[)" + rows +
                            R"(],"revoked_tokens":[],"revoked_subjects":[)" + std::string(revoked_subjects) +
                            R"(],"removed_nodes":[],"token_keys":[{"key":")" + key +
                            R"("}],"gossip_keys":[")" + key + R"("]})")
      .value();
}

std::string user_names(const AccessTable& table) {
  std::string names;
  for (const User& user : table.users) names += user.name + ' ';
  return names;
}

struct AccessMerge : testing::Test {
  const AccessTable backup = changed(earlier_table(1, ""), "first", adding("eve"));

  static MergedTable merged(const AccessTable& own, const AccessTable& other) {
    MergedTable result = merge_tables(own, other, "merger", backup_day + 2h);
    EXPECT_TRUE(includes(result.table, own));
    EXPECT_TRUE(includes(result.table, other));
    return result;
  }
};

TEST_F(AccessMerge, a_higher_version_does_not_include_a_table_of_another_branch) {
  const AccessTable lost = changed(backup, "first", removing("eve"));
  const AccessTable restored = changed(changed(backup, "second", adding("a")), "second", adding("b"));
  EXPECT_TRUE(includes(lost, backup));
  EXPECT_FALSE(includes(backup, lost));
  EXPECT_FALSE(includes(restored, lost));
  EXPECT_FALSE(includes(lost, restored));
}

TEST_F(AccessMerge, two_copies_of_a_running_coordinator_lose_no_revocation) {
  const AccessTable ahead = changed(changed(backup, "first", adding("a")), "first", adding("b"));
  const std::vector<std::function<Result<void>(AccessTable&)>> revocations{
      [](AccessTable& table) { return table.revoke_token("4fa1c07e", backup_day); },
      [](AccessTable& table) { return table.revoke_subject("eve", backup_day); },
      [](AccessTable& table) { return table.spend_token({"join", backup_day}); },
      [](AccessTable& table) { return table.remove_node("db1", backup_day); }, removing("eve")};
  for (const auto& revoke : revocations) {
    const AccessTable of_snapshot = changed(backup, "first", revoke);
    EXPECT_FALSE(includes(ahead, of_snapshot));
    (void)merged(of_snapshot, ahead);
  }
}

TEST_F(AccessMerge, users_of_both_tables_stay_and_removed_ones_do_not) {
  const AccessTable lost = changed(changed(backup, "first", removing("eve")), "first", adding("bob"));
  const MergedTable result = merged(changed(backup, "second", adding("ann")), lost);
  EXPECT_EQ(user_names(result.table), "ann bob ");
  EXPECT_TRUE(result.table.is_revoked({"eve", "1", backup_day + 24h, 0}));
  EXPECT_EQ(result.notes,
            (std::vector<std::string>{"the user eve stays removed", "the user bob was restored"}));
}

TEST_F(AccessMerge, a_removal_also_ends_a_user_of_that_name_whom_the_coordinator_did_not_know) {
  const AccessTable lost = changed(changed(backup, "first", removing("eve")), "first", adding("eve"));
  EXPECT_EQ(user_names(merged(changed(backup, "second", adding("ann")), lost).table), "ann eve ");
  EXPECT_EQ(user_names(merged(changed(backup, "second", removing("eve")), lost).table), "");
}

TEST_F(AccessMerge, a_name_that_was_added_twice_belongs_to_the_user_of_the_coordinator) {
  const MergedTable result = merged(changed(backup, "second", adding("bob", backup_day + 9s)),
                                    changed(backup, "first", adding("bob")));
  EXPECT_EQ(result.table.find_user("bob")->created, backup_day + 9s);
  EXPECT_TRUE(result.table.is_revoked({"bob", "1", backup_day, 0}));
  EXPECT_EQ(result.notes.size(), 1U);
}

TEST_F(AccessMerge, what_a_spent_token_has_granted_after_a_restore_is_ended) {
  const auto log_in = [](const char* name) {
    return [=](AccessTable& table) {
      const std::string key(32, *name);
      EXPECT_TRUE(adding(name)(table) && table.add_key(name, key));
      EXPECT_TRUE(table.spend_token({.id = "join", .until = backup_day, .node_id = name}));
      return table.spend_token({.id = "claim", .until = backup_day, .key = key});
    };
  };
  const AccessTable table =
      merged(changed(backup, "second", log_in("intruder")), changed(backup, "first", log_in("alice"))).table;
  EXPECT_EQ(user_names(table), "eve alice ");
  EXPECT_TRUE(table.is_removed("intruder", backup_day + 24h, 0));
  EXPECT_FALSE(table.is_removed("alice", backup_day, 0));
  EXPECT_EQ(table.gossip_keys.size(), 2U) << "two keys make the coordinator replace them";
}

TEST_F(AccessMerge, a_standby_that_was_promoted_stays_the_writer_whatever_the_earlier_writer_did) {
  const auto with_standby = [](const char* id) {
    return [=](AccessTable& table) {
      return table.add_coordinator({"hub", "10.0.0.1:8001"}, id, "10.0.0.2:8001");
    };
  };
  const auto promoting = [](AccessTable& table) { return table.recover_with("hub2", backup_day); };
  const AccessTable both = changed(backup, "first", with_standby("hub2"));
  const AccessTable promoted = changed(both, "second", promoting);
  AccessTable earlier = changed(both, "first", removing("eve"));
  for (int count = 0; count < 3; ++count) earlier = changed(earlier, "first", with_standby("hub2"));
  for (const AccessTable& table : {merged(promoted, earlier).table, merged(earlier, promoted).table}) {
    ASSERT_EQ(table.coordinators().size(), 1U);
    EXPECT_EQ(table.coordinators().front().node_id, "hub2");
    EXPECT_NE(table.node_epoch("hub"), 0U);
    EXPECT_EQ(user_names(table), "");
  }
  earlier =
      changed(earlier, "first", [](AccessTable& table) { return table.remove_node("hub2", backup_day); });
  EXPECT_FALSE(promoting(earlier)) << "it was removed";
  EXPECT_TRUE(with_standby("hub3")(earlier));
}

TEST_F(AccessMerge, the_uses_of_a_token_in_both_tables_add_up) {
  const auto join = [](const char* node) {
    return [=](AccessTable& table) {
      return table.spend_token({.id = "join", .until = backup_day, .uses_left = 4, .node_id = node});
    };
  };
  EXPECT_EQ(merged(changed(backup, "second", join("a")), changed(backup, "first", join("b")))
                .table.uses_left("join"),
            3);
}

TEST_F(AccessMerge, the_uses_of_a_series_merge_like_single_ones_wherever_the_backup_was_made) {
  constexpr int uses = 5;
  const auto outcome = [&](bool counts, int saved, int lost, int later) {
    std::vector<AccessTable::SpentToken> all;
    const auto join = [&](AccessTable table, const std::string& start, int count) {
      for (int i = 0; i < count && table.uses_left("join") != 0; ++i) {
        const int left = table.uses_left("join").value_or(uses) - 1;
        all.push_back(
            {.id = "join", .until = backup_day, .uses_left = left, .node_id = start + std::to_string(left)});
        AccessTable::SpentToken use = all.back();
        if (counts && left != 0 && left != uses - 1) {
          all.back().series = std::to_string(left) + start.front();
          use.series = table.spent_tokens.back().series + all.back().series;
          use.uses = all.back().uses = uses - 1 - left;
        }
        table = changed(table, start, [&](AccessTable& next) { return next.spend_token(use); });
      }
      return table;
    };
    const AccessTable common = join(backup, "first", saved), other = join(common, "first", lost),
                      own = join(common, "second", later);
    std::erase_if(all, [](const auto& use) { return use.series.empty(); });
    const MergedTable result = merge_tables(own, other, "merger", backup_day, all);
    EXPECT_TRUE(includes(other, common) && includes(result.table, own) && includes(result.table, other));
    return std::pair(result.table.uses_left("join"), std::set(result.notes.begin(), result.notes.end()));
  };
  for (int saved = 0; saved < uses; ++saved)
    for (int lost = 1; lost <= uses; ++lost)
      for (int later = 1; later <= uses; ++later)
        EXPECT_EQ(outcome(true, saved, lost, later), outcome(false, saved, lost, later));
}

TEST_F(AccessMerge, a_signing_key_that_one_table_has_dropped_does_not_return) {
  const AccessTable lost = changed(backup, "first", [](AccessTable& table) {
    table.token_keys = {{std::string(32, 'n'), {}}};
    return true;
  });
  const AccessTable table = merged(changed(backup, "second", adding("ann")), lost).table;
  for (const AccessTable::VerificationKey& key : table.token_keys) EXPECT_EQ(key.until, backup_day + 2h);
}

TEST_F(AccessMerge, a_user_whom_an_earlier_release_has_removed_without_a_trace_stays_removed) {
  const AccessTable restored = changed(earlier_table(5, "ab"), "second", adding("ann"));
  const AccessTable table = merged(restored, earlier_table(7, "bc")).table;
  EXPECT_EQ(user_names(table), "b ann c ");
  EXPECT_TRUE(table.is_revoked({"a", "1", backup_day + 24h, 0}));
  EXPECT_TRUE(includes(restored, earlier_table(4, "abz"))) << "a stale worker brings nobody back";
}

TEST_F(AccessMerge, tables_of_an_earlier_release_have_diverged_when_the_higher_one_lacks_a_removal) {
  const AccessTable lost = earlier_table(
      6, "b", R"({"subject":"a","issued_until":1700000500,"until":1700086900,"was_removed":true})");
  AccessTable restored = earlier_table(9, "ab");
  EXPECT_FALSE(includes(restored, lost));
  add_removals(restored, lost);
  EXPECT_EQ(user_names(restored), "b ");
}

TEST_F(AccessMerge, a_table_from_before_the_remembered_history_is_merged_once) {
  AccessTable latest = changed(backup, "first", removing("eve"));
  for (std::size_t start = 0; start < AccessTable::max_writers; ++start)
    latest.begin_version(std::to_string(start));
  ASSERT_FALSE(includes(latest, backup));
  EXPECT_EQ(user_names(merged(latest, backup).table), "");
}

}  // namespace
}  // namespace p2p
