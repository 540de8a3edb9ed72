#include "fleet/lineage.hpp"

#include <random>
#include <set>

#include <gtest/gtest.h>

namespace p2p {
namespace {

/// A copy, and the process that writes it.
struct Branch {
  LineageEntries entries;
  Lineage lineage{0};
  std::uint64_t run = 100, generation = 0;

  /// An empty value removes the entry.
  Branch& set(const std::string& name, const std::string& value, const std::string& intent = "") {
    const LineageEntries before = entries;
    entries[name] = {value, intent, value};
    if (value.empty()) entries.erase(name);
    lineage.record({run, generation, lineage.version() + 1}, before, entries);
    return *this;
  }
  [[nodiscard]] Branch restored(std::uint64_t time) const {
    return {entries, Lineage::parse(lineage.text()).value(), time, time};
  }
  Value merge(const Branch& other) {
    Lineage::Merged merged = lineage.merge(entries, other.lineage, other.entries, generation);
    entries = merged.entries;
    lineage.record({run, generation, lineage.version() + 1}, {}, {});
    return merged.superseded;
  }
  [[nodiscard]] std::string operator[](const std::string& name) const {
    return entries.contains(name) ? entries.at(name).content : "";
  }
};

TEST(Lineage, a_change_after_a_restore_wins_even_if_the_clock_is_behind) {
  Branch standby = Branch().set("secret", "old").set("purge", "0").set("gone", "0");
  Branch writer = standby.restored(5);
  standby.set("secret", "leaked").set("purge", "1").set("gone", "").set("later", "1");
  writer.set("secret", "new").set("purge", "");
  EXPECT_FALSE(standby.lineage.includes(writer.lineage) || writer.lineage.includes(standby.lineage));
  EXPECT_EQ(writer.merge(standby), (Value{{"purge", "1"}, {"secret", "leaked"}}));
  EXPECT_EQ(writer["secret"] + writer["purge"] + writer["gone"] + writer["later"], "new1");
}

TEST(Lineage, what_a_user_has_decided_wins_over_what_the_node_has_changed) {
  Branch worker = Branch().set("shop", "v1 on a", "v1");
  Branch writer = worker.restored(200);
  worker.set("shop", "v2 on a", "v2");
  writer.set("shop", "v1 on b", "v1");
  EXPECT_EQ(writer.merge(worker), Value::object());
  EXPECT_EQ(writer["shop"], "v2 on a");
}

TEST(Lineage, a_higher_version_of_an_earlier_release_does_not_undo_the_current_generation) {
  Branch standby = Branch().set("a", "later").set("b", "later");
  Branch writer = Branch().set("a", "old").set("b", "old").restored(200);
  standby.lineage = Lineage(7);
  writer.lineage = Lineage(3);
  writer.set("a", "new").set("c", "new");
  EXPECT_TRUE(standby.lineage.includes(writer.lineage));
  EXPECT_FALSE(standby.lineage.includes(writer.lineage, writer.generation));
  EXPECT_EQ(writer.merge(standby), (Value{{"a", "later"}}));
  EXPECT_EQ(writer["a"] + writer["b"], "newlater");
}

TEST(Lineage, it_stays_bounded_and_still_includes_its_ancestors) {
  Branch writer = Branch().set("first", "1");
  const Branch first = writer;
  for (std::uint64_t i = 0; i < 1500; ++i) {
    writer.entries.clear();
    writer.run += i % 5 == 0 ? 1 : 0;
    writer.set(std::to_string(i), "1");
  }
  const Value saved = Value::from_json(writer.lineage.text());
  EXPECT_EQ(saved["runs"].size(), Lineage::max_runs);
  EXPECT_EQ(saved["stamps"].size(), Lineage::max_stamps);
  EXPECT_TRUE(writer.lineage.includes(first.lineage));
}

TEST(Lineage, of_one_backup_that_is_restored_twice_the_last_change_wins_and_no_loss_is_silent) {
  int conflicts = 0, returns = 0;
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::mt19937 chance(seed);
    std::map<std::string, std::string> last;
    const bool forgets = seed % 3 == 0;
    const auto change = [&](Branch& branch) {
      std::set<std::string> names;
      for (auto left = chance() % 7; left > 0; --left) {
        const std::string name = *names.insert(std::to_string(chance() % 6)).first;
        last[name] = !branch[name].empty() && chance() % 3 == 0 ? "" : std::to_string(chance());
        branch.run += chance() % 2;  // a restart
        branch.set(name, last[name]);
        if (forgets) branch.lineage.shorten(2);
      }
      return names;
    };
    Branch backup;
    change(backup);
    Branch first = backup, second = backup.restored(200), writer = backup.restored(300);
    const auto of_first = change(first), of_second = change(second), of_writer = change(writer);
    std::set<std::pair<std::string, std::string>> kept;
    for (const Branch* other : seed % 2 == 0 ? std::array{&first, &second} : std::array{&second, &first}) {
      const Value superseded = writer.merge(*other);
      for (const auto& [name, value] : superseded.as_object())
        kept.emplace(name, value.is_null() ? "" : value.as_string());
      ASSERT_TRUE(writer.lineage.includes(other->lineage)) << seed;
    }
    for (const auto& [name, value] : last) {
      ASSERT_TRUE(writer[name] == value || (forgets && !of_writer.contains(name))) << seed;
      const auto is_known = [&](const Branch& lost) {
        return writer[name] == lost[name] || kept.contains({name, lost[name]});
      };
      ASSERT_TRUE(!of_first.contains(name) || is_known(first)) << seed;
      ASSERT_TRUE(!of_second.contains(name) || is_known(second)) << seed;
      returns += !of_writer.contains(name) && writer[name] != backup[name] ? 1 : 0;
    }
    conflicts += static_cast<int>(kept.size());
  }
  EXPECT_GT(conflicts, 100);
  EXPECT_GT(returns, 100);
}

}  // namespace
}  // namespace p2p
