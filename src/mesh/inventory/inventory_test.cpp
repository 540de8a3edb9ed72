// Inventory and InventorySync on a coordinator and a worker, without a network: requests are function calls.
#include "inventory/inventory.hpp"

#include <map>
#include <optional>
#include <random>
#include <set>

#include <gtest/gtest.h>

#include "audit/audit_record.hpp"
#include "base/json/json.hpp"
#include "inventory/inventory_sync.hpp"
#include "state/state_test_kit.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct InventoryTest : testing::Test {
  using NameSet = std::set<std::string>;

  ManualClock clock;
  CaptureLog log;
  test_state::TempFolder folder;
  StateDir state = StateDir::open(folder / "state").value();
  std::map<std::string, ClusterMember> gossip;
  ManualExecutor loop{clock};
  Peers peers{loop, "w", network()};
  std::optional<InventorySync> hub, worker;
  int starts = 0;
  bool is_announced = false, is_cut = false;
  std::size_t entries_sent = 0;

  InventoryTest() {
    start_hub();
    start_worker();
  }

  void set(const std::string& name, MemberStatus status) {
    ClusterMember& member = gossip[name];
    member.id = name;
    member.endpoint = Endpoint::parse("10.0.0.6", 8001).value();
    if (status == MemberStatus::alive || member.tags.empty())
      member.tags = {{"role", name == "hub" ? "coordinator" : "worker"},
                     {"inst", std::to_string(++starts)},
                     {"proto_level", "2"},
                     {"svc", "shop,system"},
                     {"zone", "a"}};
    member.status = status;
    if (hub) hub->cluster_changed(false);
  }
  InventorySync::Parts parts(const std::string& name) {
    return {.state = state,
            .clock = clock,
            .log = log,
            .peers = peers,
            .file = name + ".json",
            .cluster_id = "cluster",
            .node_id = name,
            .hostname = name + ".example",
            .is_coordinator = name == "hub",
            .services_of = [](const ClusterMember& member) { return std::string(member.tag("svc")); }};
  }
  Peers::Network network() {
    return {.members =
                [this] {
                  std::vector<ClusterMember> members;
                  for (const auto& [id, member] : gossip) members.push_back(member);
                  return std::make_shared<const ClusterView>(std::move(members));
                },
            .send =
                [this](const PeerHttpRequest& request, PeerHttpClient::Done done) {
                  if (is_cut) return done(fail(Errc::node_unreachable, "cut"));
                  const Value changes = hub->exchange("w", json::parse(request.json).value()).value();
                  entries_sent += changes["machines"].size();
                  done(json::dump(changes));
                },
            .send_event = [this](const std::string&) { is_announced = true; },
            .forget = [this](const std::string& id, auto) { gossip.erase(id); }};
  }
  /// As after a crash; gossip no longer knows the machines that are off.
  void start_hub() {
    std::erase_if(gossip, [](const auto& entry) { return !entry.second.is_living(); });
    hub.emplace(parts("hub"));
    ASSERT_TRUE(hub->load());
    set("hub", MemberStatus::alive);
  }
  void start_worker() {
    worker.emplace(parts("w"));
    ASSERT_TRUE(worker->load());
    set("w", MemberStatus::alive);
  }
  void pass(std::chrono::seconds time) {
    for (; time > 0s; --time) {
      clock.advance(1s);
      hub->tick();
      worker->cluster_changed(std::exchange(is_announced, false));
      worker->tick();
    }
  }
  void forget(const std::string& name) {
    ASSERT_TRUE(hub->drop(name, Machine::State::forgotten));
    gossip.erase(name);
  }
  static NameSet missing(const InventorySync& node) {
    NameSet names;
    const ClusterViewPtr view = node.view();
    for (const ClusterMember& member : view->members())
      if (member.is_missing()) names.insert(member.id);
    return names;
  }
};

TEST_F(InventoryTest, a_machine_that_has_left_before_the_coordinator_looks_is_listed_after_a_restart) {
  ASSERT_TRUE(hub->enrol({.name = "brief"}));
  set("brief", MemberStatus::left);
  start_hub();
  EXPECT_EQ(missing(*hub), NameSet{"brief"});
}

TEST_F(InventoryTest, a_machine_that_only_a_worker_has_seen_online_is_listed) {
  ASSERT_TRUE(hub->enrol({.name = "brief"}));
  const Machine seen{.name = "brief",
                     .endpoint = gossip["w"].endpoint,
                     .tags = {{"role", "worker"}, {"inst", "9"}},
                     .state = Machine::State::left,
                     .last_seen = clock.wall()};
  ASSERT_TRUE(
      hub->exchange("w", Value{{"since", 0}, {"hostname", "w"}, {"lost", Array(1, seen.document())}}));
  EXPECT_EQ(missing(*hub), NameSet{"brief"});
}

TEST_F(InventoryTest, the_earlier_owner_of_a_name_does_not_count_as_a_start_of_the_new_one) {
  set("web", MemberStatus::dead);
  const ClusterMember earlier = gossip["web"];
  ASSERT_TRUE(hub->drop("web", Machine::State::removed));
  ASSERT_TRUE(hub->enrol({.name = "web"}));
  gossip["web"] = earlier;
  pass(2s);
  EXPECT_EQ(hub->inventory().find("web")->state, Machine::State::joining);
}

TEST_F(InventoryTest, a_worker_verifies_the_signatures_of_labels_on_the_pool) {
  const ClusterCa ca = ClusterCa::create(std::string(32, 'a'), clock.wall()).value();
  const ClusterCa other = ClusterCa::create(std::string(32, 'b'), clock.wall()).value();
  const ClusterCa* signing = &ca;
  int uses_of_certificate = 0;
  InventorySync::Parts of_hub = parts("hub"), of_worker = parts("w");
  of_hub.signer = [&] { return TableSigner{&ca.certificate(), signing}; };
  of_worker.signer = [&] {
    ++uses_of_certificate;
    return TableSigner{&ca.certificate(), nullptr};
  };
  of_hub.access_table = of_worker.access_table = [] { return AccessTablePtr(); };
  of_worker.loop = &loop;
  hub.emplace(std::move(of_hub));
  worker.emplace(std::move(of_worker));
  const Labels prod{{"env", "prod"}};
  for (int i = 0; i < 10; ++i)
    ASSERT_TRUE(hub->enrol({.name = "m" + std::to_string(i), .labels = {.values = prod}}));
  signing = &other;
  ASSERT_TRUE(hub->enrol({.name = "forged", .labels = {.values = prod}}));
  pass(3s);
  EXPECT_EQ(worker->inventory().find("m0"), nullptr);
  EXPECT_EQ(loop.held(), 2U) << "the verification, and a write of the file";
  loop.run_pool();
  ASSERT_NE(worker->inventory().find("m9"), nullptr);
  EXPECT_EQ(worker->inventory().find("m9")->labels.values, prod);
  EXPECT_EQ(worker->inventory().find("forged")->labels.values, Labels());
  EXPECT_LT(uses_of_certificate, 10) << "the loop does not verify the genuine ones again";
}

TEST_F(InventoryTest, a_machine_that_is_off_is_known_after_restarts_with_all_that_selects_it) {
  set("db", MemberStatus::alive);
  pass(10s);
  set("db", MemberStatus::left);
  pass(100s);
  start_hub();
  is_cut = true;
  start_worker();
  for (const ClusterViewPtr& view : {hub->view(), worker->view()}) {
    const ClusterMember* const db = view->find("db");
    ASSERT_NE(db, nullptr);
    EXPECT_EQ(db->status, MemberStatus::left);
    EXPECT_EQ(db->role(), "worker");
    EXPECT_EQ(db->tag("svc"), "shop,system");
    EXPECT_EQ(db->operator_tags(), (gossip::Tags{{"zone", "a"}}));
    EXPECT_EQ(db->endpoint.text(), "10.0.0.6:8001");
    EXPECT_NEAR(seconds(clock.now() - db->last_seen), 105, 6);
    EXPECT_EQ(view->find("w")->hostname, "w.example");
  }
}

TEST_F(InventoryTest, a_join_sends_a_worker_one_entry) {
  for (int i = 0; i < 20; ++i) set("web" + std::to_string(i), MemberStatus::alive);
  pass(3s);
  entries_sent = 0;
  set("db", MemberStatus::alive);
  pass(200s);
  EXPECT_EQ(entries_sent, 1U);
}

TEST_F(InventoryTest, an_ephemeral_machine_is_never_missing_and_expires) {
  ASSERT_TRUE(hub->enrol({.name = "auto-1", .is_ephemeral = true}));
  for (int round = 0; round < 2; ++round) {  // it is still ephemeral when it returns
    set("auto-1", MemberStatus::alive);
    pass(2 * Inventory::grace_dead);
    set("auto-1", MemberStatus::dead);
    EXPECT_EQ(missing(*hub), NameSet());
    EXPECT_EQ(missing(*worker), NameSet());
    pass(Inventory::grace_dead + 1s);
    EXPECT_EQ(hub->view()->find("auto-1"), nullptr);
  }
}

TEST_F(InventoryTest, a_removed_machine_does_not_enter_again_while_gossip_still_lists_it) {
  set("db", MemberStatus::alive);
  ASSERT_TRUE(hub->drop("db", Machine::State::removed));
  pass(3s);
  EXPECT_FALSE(worker->view()->find("db")->in_inventory());
  set("db", MemberStatus::dead);
  EXPECT_EQ(missing(*hub), NameSet());
}

TEST_F(InventoryTest, a_restored_coordinator_gets_later_machines_back_from_a_worker) {
  const std::string backup = test_state::content(folder / "state/hub.json");
  NameSet later;
  for (std::size_t i = 0; i <= InventorySync::max_returned; ++i) later.insert("db" + std::to_string(i));
  for (const std::string& name : later) set(name, MemberStatus::dead);
  pass(5s);
  ASSERT_TRUE(state.write("hub.json", backup));
  start_hub();
  EXPECT_EQ(missing(*hub), NameSet());
  pass(5s);
  EXPECT_EQ(missing(*hub), later);
}

TEST_F(InventoryTest, an_upgraded_coordinator_learns_of_machines_that_only_a_worker_knows_to_be_off) {
  hub.reset();
  set("db", MemberStatus::alive);
  set("db", MemberStatus::dead);
  ClusterMember db = gossip["db"];
  db.last_seen = clock.now() - 1h;
  start_hub();
  gossip["db"] = db;
  worker->tick();
  gossip.erase("db");
  pass(2s);
  ASSERT_EQ(missing(*hub), NameSet{"db"});
  EXPECT_NEAR(seconds(clock.now() - hub->view()->find("db")->last_seen), 3600, 5);
}

TEST_F(InventoryTest, the_first_start_takes_the_machines_that_have_joined_from_the_audit_log) {
  std::string lines;
  AuditLink link;
  const auto add = [&](const char* action, const char* name, const char* outcome = "ok") {
    AuditRecord record;
    record.peer = "10.0.0.9:40000";
    record.action = action;
    record.object = name;
    record.outcome = outcome;
    lines += seal_audit(audit_body(record, "hub", clock.wall() - 1h), link);
  };
  for (const char* name : {"off", "w", "forgotten", "removed", "back"}) add("node.join", name);
  add("node.join", "refused", "unauthenticated");
  add("certificate.renew", "old");
  add("node.forget", "off", "conflict");
  add("node.forget", "forgotten");
  add("node.remove", "removed");
  add("node.remove", "back");
  add("node.join", "back");
  test_state::put(folder / "audit.jsonl", lines);
  hub->seed(folder / "audit.jsonl");
  start_hub();
  ASSERT_EQ(missing(*hub), (NameSet{"back", "off", "old"}));
  EXPECT_EQ(hub->view()->find("off")->endpoint.text(), "10.0.0.9:8001");
  EXPECT_NEAR(seconds(clock.now() - hub->view()->find("off")->last_seen), 3600, 5);
  EXPECT_EQ(hub->inventory().find("forgotten")->state, Machine::State::forgotten);
  std::filesystem::remove(folder / "state/hub.json");
  start_hub();
  hub->seed(folder / "audit.jsonl");
  EXPECT_EQ(missing(*hub), NameSet()) << "later joins may be those of ephemeral machines";
}

TEST_F(InventoryTest, an_ephemeral_machine_stays_ephemeral_when_the_coordinator_loses_its_inventory) {
  for (const char* name : {"auto-1", "kept"}) {
    ASSERT_TRUE(hub->enrol({.name = name, .is_ephemeral = true}));
    set(name, MemberStatus::alive);
  }
  pass(3s);
  std::filesystem::remove(folder / "state/hub.json");
  start_hub();
  ASSERT_TRUE(hub->enrol({.name = "kept"}));  // joins again, now with an ordinary token
  set("kept", MemberStatus::alive);
  worker->tick();
  is_cut = true;
  pass(1s);
  is_cut = false;
  pass(10s);
  for (const char* name : {"auto-1", "kept"}) set(name, MemberStatus::dead);
  EXPECT_EQ(missing(*hub), NameSet{"kept"});
  EXPECT_EQ(missing(*worker), NameSet{"kept"});
}

TEST(Inventory, ephemeral_machines_do_not_displace_the_entry_of_a_forgotten_permanent_one) {
  Inventory inventory;
  for (std::size_t i = 0; i <= Inventory::max_dropped + 1; ++i) {
    ASSERT_TRUE(inventory.enrol({.name = "n" + std::to_string(i), .is_ephemeral = i > 0}));
    inventory.drop("n" + std::to_string(i), Machine::State::forgotten);
  }
  EXPECT_NE(inventory.find("n0"), nullptr);
  EXPECT_EQ(inventory.find("n1"), nullptr);
}

TEST_F(InventoryTest, a_file_that_cannot_be_written_is_a_problem_until_it_can) {
  {
    const test_state::Blocked full(folder / "state/hub.json");
    set("db", MemberStatus::dead);
    EXPECT_TRUE(hub->problems().at(0).id.is(ProblemCode::inventory_not_saved));
    EXPECT_FALSE(hub->drop("db", Machine::State::forgotten));
    EXPECT_EQ(missing(*hub), NameSet{"db"});
  }
  pass(1s);
  EXPECT_TRUE(hub->problems().empty());
  start_hub();
  EXPECT_EQ(missing(*hub), NameSet{"db"});
}

TEST_F(InventoryTest, a_damaged_file_stops_only_the_coordinator) {
  for (const char* file : {"hub.json", "w.json"}) ASSERT_TRUE(state.write(file, "{"));
  EXPECT_FALSE(InventorySync(parts("hub")).load());
  EXPECT_TRUE(InventorySync(parts("w")).load());
}

TEST(Inventory, a_copy_that_has_missed_deleted_entries_does_not_bring_them_back) {
  Inventory original, copy;
  ASSERT_TRUE(original.enrol({.name = "old"}));
  ASSERT_TRUE(copy.merge(original.changes(0)));
  original.drop("old", Machine::State::forgotten);
  for (std::size_t i = 0; i < Inventory::max_dropped; ++i) {
    ASSERT_TRUE(original.enrol({.name = "n" + std::to_string(i)}));
    original.drop("n" + std::to_string(i), Machine::State::forgotten);
  }
  ASSERT_EQ(original.find("old"), nullptr);
  EXPECT_EQ(copy.merge(original.changes(copy.revision())).value(), std::vector<std::string>());
  EXPECT_EQ(copy.find("old"), nullptr);
}

TEST_F(InventoryTest, after_any_history_exactly_the_machines_that_are_off_and_not_forgotten_are_missing) {
  NameSet off;
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::mt19937 random(seed);
    for (int step = 0; step < 40; ++step) {
      const std::string name = "m" + std::to_string(random() % 6);
      const bool runs = gossip.contains(name) && gossip[name].is_living();
      switch (random() % 8) {
        case 0:
          set(name, MemberStatus::alive);
          off.erase(name);
          break;
        case 1:
          if (runs) set(name, random() % 2 == 0 ? MemberStatus::dead : MemberStatus::left);
          if (runs) off.insert(name);
          break;
        case 2:
          if (off.erase(name) > 0) forget(name);
          break;
        case 3:
          if (!runs) gossip.erase(name);
          break;
        case 4: start_hub(); break;
        case 5: start_worker(); break;
        case 6: is_cut = !is_cut; break;
        default: pass(1s);
      }
      ASSERT_EQ(missing(*hub), off) << "seed " << seed << ", step " << step;
    }
    is_cut = false;
    pass(5s);
    ASSERT_EQ(missing(*worker), off) << "seed " << seed;
  }
}

TEST(InventoryJournal, whatever_happens_the_unsaved_changes_lead_to_the_same_inventory) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  Inventory live, replayed;
  for (int step = 0; step < 8000; ++step) {
    const std::string name = "m" + std::to_string(random() % 4000);
    const bool was_known = live.find(name) != nullptr, can_save = random() % 8 != 0;
    const auto save = [&] { return can_save ? Result<void>() : fail(Errc::unavailable, "full"); };
    ASSERT_EQ(live.enrol({.name = name, .is_ephemeral = random() % 8 != 0}, {}, save).has_value(), can_save);
    ASSERT_EQ(live.find(name) != nullptr, was_known || can_save);
    if (random() % 2 == 0) {
      ASSERT_TRUE(replayed.merge(live.unsaved_changes(), true));
      live.mark_saved();
    }
    if (random() % 4 != 0)
      live.drop(name, Machine::State::forgotten);
    else
      ASSERT_TRUE(live.set_labels(name, {{"step", std::to_string(step)}}, {}));
  }
  ASSERT_TRUE(replayed.merge(live.unsaved_changes(), true));
  EXPECT_GT(live.changes(0)["horizon"].as_int(), 0) << "entries were deleted";
  EXPECT_TRUE(replayed.changes(0) == live.changes(0));
}

}  // namespace
}  // namespace p2p
