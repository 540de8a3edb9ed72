// Labels between the inventory of a coordinator and that of a worker, with a real CA.
#include <map>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "inventory/inventory.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

struct InventoryLabels : testing::Test {
  const Labels prod{{"env", "prod"}}, lab{{"env", "lab"}};
  ManualClock clock;
  ClusterCa ca = ClusterCa::create(std::string(32, 'a'), clock.wall()).value();
  std::map<std::string, std::uint64_t, std::less<>> epochs;
  Inventory hub = fresh(), worker = fresh();

  Inventory fresh() {
    Inventory inventory;
    inventory.use_notary(
        {.sign = [this](auto name, SignedLabels& labels) { return labels.sign(ca, "c", name); },
         .is_genuine =
             [this](auto name, const SignedLabels& labels) {
               return labels.is_signed_by(ca.certificate(), "c", name);
             },
         .epoch_of = [this](auto name) { return epochs[std::string(name)]; }});
    return inventory;
  }
  WallTime later() {
    clock.advance(std::chrono::seconds(1));
    return clock.wall();
  }
  void join(const std::string& name, const Labels& labels = {}, bool is_ephemeral = false) {
    ASSERT_TRUE(
        hub.enrol({.name = name, .is_ephemeral = is_ephemeral, .labels = {.values = labels}}, later()));
  }
  void label(const std::string& name, const Labels& labels) {
    ASSERT_TRUE(hub.set_labels(name, labels, later()));
  }
  void fetch() { ASSERT_TRUE(worker.merge(hub.changes(0))); }
  void hand_back(const Machine& machine) {
    hub.recover(machine);
    ASSERT_TRUE(hub.recover_labels(machine.name, machine.labels, later()));
  }
  Inventory opened(const Value& file) {
    Inventory inventory = fresh();
    EXPECT_TRUE(inventory.merge(json::parse(json::dump(file)).value(), true));
    return inventory;
  }
  static Labels labels(const Inventory& inventory, const std::string& name) {
    const Machine* const machine = inventory.find(name);
    return machine == nullptr ? Labels() : inventory.labels_of(*machine);
  }
  /// As a release without labels writes it.
  static Value without_labels(const Value& file) {
    Value rows = Value::array();
    for (Value row : file["machines"].as_array()) {
      std::erase_if(row.make_object(), [](const Member& member) { return member.first == "labels"; });
      rows.push_back(std::move(row));
    }
    return {
        {"revision", file["revision"]}, {"horizon", file["horizon"]}, {"complete", true}, {"machines", rows}};
  }
};

TEST_F(InventoryLabels, they_reach_the_worker_and_survive_its_file) {
  epochs["web"] = UINT64_MAX;
  join("web", prod);
  fetch();
  EXPECT_EQ(labels(opened(worker.changes(0)), "web"), prod);
  label("web", {});
  fetch();
  EXPECT_EQ(labels(worker, "web"), Labels());
}

TEST_F(InventoryLabels, neither_side_accepts_labels_that_are_altered_moved_or_replayed) {
  join("db", prod);
  const SignedLabels earlier = hub.find("db")->labels;
  label("db", lab);
  join("web", prod);
  fetch();
  SignedLabels altered = hub.find("db")->labels, renumbered = earlier;
  altered.values = prod;
  renumbered.serial += 1'000'000;
  for (const SignedLabels& offered : {earlier, altered, renumbered, hub.find("web")->labels}) {
    EXPECT_FALSE(worker.take_labels("db", offered));
    hand_back({.name = "db", .labels = offered});
    EXPECT_EQ(labels(hub, "db"), lab);
    EXPECT_EQ(labels(worker, "db"), lab);
  }
  hand_back({.name = "new", .labels = earlier});
  EXPECT_EQ(labels(hub, "new"), Labels());
}

TEST_F(InventoryLabels, a_restored_coordinator_gets_later_changes_back_and_can_overrule_them) {
  join("db", prod);
  const Value backup = hub.changes(0);
  label("db", {});
  join("web", lab);
  fetch();
  hub = opened(backup);
  label("db", lab);
  fetch();
  for (const char* name : {"db", "web"}) hand_back(*worker.find(name));
  EXPECT_EQ(labels(hub, "db"), lab);
  EXPECT_EQ(labels(worker, "db"), lab);
  EXPECT_EQ(labels(hub, "web"), lab);
}

TEST_F(InventoryLabels, a_backup_does_not_give_them_to_the_machine_that_has_taken_the_name) {
  join("db", prod);
  const Value backup = hub.changes(0);
  epochs["db"] = 7;
  EXPECT_EQ(labels(opened(backup), "db"), Labels());
}

TEST_F(InventoryLabels, they_stay_ended_when_the_entry_of_a_forgotten_machine_has_been_deleted) {
  join("db", prod);
  fetch();
  const Machine held = *worker.find("db");
  hub.drop("db", Machine::State::forgotten, later());
  for (std::size_t i = 0; i < Inventory::max_dropped; ++i) {
    hub.seed({.name = "m" + std::to_string(i)});
    hub.drop("m" + std::to_string(i), Machine::State::forgotten);
  }
  ASSERT_EQ(hub.find("db"), nullptr);
  hub = opened(hub.changes(0));
  hand_back(held);
  fetch();
  EXPECT_EQ(labels(hub, "db"), Labels());
  EXPECT_EQ(labels(worker, "db"), Labels());
}

TEST_F(InventoryLabels, after_a_downgrade_only_those_of_permanent_machines_are_recovered) {
  join("db", prod);
  join("spot", prod, true);
  fetch();
  const Value file = without_labels(hub.changes(0));
  ASSERT_TRUE(worker.merge(file));
  EXPECT_EQ(labels(worker, "db"), prod);
  hub = opened(file);
  ASSERT_TRUE(hub.clear_reusable_names(later()));
  for (const char* name : {"db", "spot"}) hand_back(*worker.find(name));
  EXPECT_EQ(labels(hub, "db"), prod);
  EXPECT_EQ(labels(hub, "spot"), Labels());
}

TEST_F(InventoryLabels, whatever_is_replayed_both_sides_end_with_the_administrators_last_word) {
  for (unsigned seed = 0; seed < 10; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    hub = fresh();
    worker = fresh();
    std::map<std::string, Labels> meant;
    std::vector<Machine> seen;
    std::vector<Value> backups{hub.changes(0)};
    for (int step = 0; step < 40; ++step) {
      const std::string name = "m" + std::to_string(random() % 3);
      const Labels next{{"step", std::to_string(step)}};
      const Machine* const known = hub.find(name);
      const auto action = known == nullptr || known->is_dropped() ? 0 : random() % 5;
      if (action == 0) join(name, meant[name] = next, true);
      if (action == 1) label(name, meant[name] = next);
      if (action == 2) {
        hub.drop(name, Machine::State::forgotten, later());
        join(name, meant[name] = {}, true);
      }
      if (action == 3) backups.push_back(hub.changes(0));
      if (action == 4) {
        hub = opened(backups[random() % backups.size()]);
        hand_back(seen[random() % seen.size()]);
        for (const auto& [each, ignored] : meant) hand_back(*worker.find(each));
      }
      seen.push_back(*hub.find(name));
      Machine replayed = seen[random() % seen.size()];
      if (random() % 2 == 0) replayed.name = name;
      hand_back(replayed);
      fetch();
      (void)worker.take_labels(replayed.name, replayed.labels);
      for (const auto& [each, expected] : meant) {
        ASSERT_EQ(labels(hub, each), expected) << step;
        ASSERT_EQ(labels(worker, each), expected) << step;
      }
    }
  }
}

}  // namespace
}  // namespace p2p
