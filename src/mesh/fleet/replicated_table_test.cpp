#include "fleet/replicated_table.hpp"

#include <gmock/gmock.h>

#include "fleet/fleet_kit_test.hpp"
#include "fleet/table_file.hpp"
#include "pki/pki_test_kit.hpp"
#include "state/state_test_kit.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using test_fleet::Letters;

constexpr TableSpec letters_spec{.format = {.name = "letters", .prefix = "letters\n", .max_bytes = 1000},
                                 .path = "/peer/letters",
                                 .tag = "letters"};

/// The coordinator "hub" and the workers "a" and "b".
struct ReplicatedTableTest : testing::Test {
  struct Node {
    Node(ReplicatedTableTest& test, const std::string& id)
        : peers(test.loop, id,
                {.members = [&test, id] { return test.view_of(id); },
                 .send = [&test, id](
                             PeerHttpRequest request,
                             Peers::TextDone done) { test.send(id, std::move(request), std::move(done)); },
                 .set_tag = [this](std::string_view, std::string value) { tag = std::move(value); }}),
          store(state, "letters.json", letters_spec.format,
                {&test.ca.certificate(), id == "hub" ? &test.ca : nullptr}, "full"),
          table(peers, leadership, test.log, letters_spec, store) {
      leadership.use_signer({&test.ca.certificate(), id == "hub" ? &test.ca : nullptr});
      table.on_change([this](bool) { seen = table.snapshot().entries; });
    }

    test_state::TempFolder folder;
    StateDir state = StateDir::open(folder / "state").value();
    std::string tag, seen;
    bool is_on = true;
    std::chrono::milliseconds delay{0};  // of each request to it
    Peers peers;
    Leadership leadership{peers};
    TableFile<Letters> store;
    ReplicatedTable<TableFile<Letters>> table;
  };

  ReplicatedTableTest() {
    for (const char* id : {"hub", "a", "b"}) nodes.try_emplace(id, *this, id);
  }
  ClusterViewPtr view_of(const std::string& self) {
    std::vector<ClusterMember> members;
    for (const auto& [id, one] : nodes) {
      ClusterMember& member = members.emplace_back();
      member.id = id;
      member.is_self = id == self;
      member.status = one.is_on ? MemberStatus::alive : MemberStatus::dead;
      member.tags = {{"inst", "1"}, {"role", id == "hub" ? "coordinator" : "worker"}, {"letters", one.tag}};
    }
    return std::make_shared<const ClusterView>(std::move(members));
  }
  void send(const std::string& from, PeerHttpRequest request, Peers::TextDone done) {
    const Instant end = clock.now() + std::min(nodes.at(request.node).delay, request.timeout);
    loop.post_at(end, [this, from, request = std::move(request), done = std::move(done)]() mutable {
      if (nodes.at(request.node).delay > request.timeout) return done(fail(Errc::timeout, "no response"));
      if (!nodes.at(request.node).is_on) return done(fail(Errc::node_unreachable, "dead"));
      test_fleet::deliver(nodes.at(request.node).peers, from, request, std::move(done));
    });
  }
  Result<Confirmations> add(char letter, const std::string& at = "hub") {
    Result<Confirmations> result = fail(Errc::timeout, "no result");
    nodes.at(at).table.propose(
        [letter](Letters& table) {
          table.entries += letter;
          return Result<void>();
        },
        [&](Result<Confirmations> confirmations) { result = std::move(confirmations); });
    loop.advance(std::max(nodes.at("a").delay, nodes.at("b").delay));
    loop.run_ready();
    return result;
  }
  void pass(std::chrono::seconds time) {
    loop.advance(time);
    for (auto& [id, one] : nodes) one.table.tick();
    loop.run_ready();
  }

  ManualClock clock;
  ManualExecutor loop{clock};
  Log log{LogLevel::off};
  const ClusterCa ca = test_pki::new_ca();
  std::map<std::string, Node> nodes;
};

TEST_F(ReplicatedTableTest, a_node_that_was_off_is_named_and_catches_up_without_the_leader) {
  nodes.at("b").is_on = false;
  const Confirmations confirmations = add('x').value();
  EXPECT_EQ(confirmations.confirmed, 1U);
  EXPECT_THAT(confirmations.unreachable, testing::ElementsAre("b"));
  EXPECT_EQ(nodes.at("a").seen, "x");
  EXPECT_EQ(nodes.at("b").seen, "");
  nodes.at("b").is_on = true;
  nodes.at("hub").is_on = false;
  pass(Replication::poll_interval);
  EXPECT_EQ(nodes.at("b").seen, "x");
}

TEST_F(ReplicatedTableTest, a_slow_node_is_waited_for_and_a_stalled_one_is_told_from_one_that_is_off) {
  nodes.at("a").delay = std::chrono::seconds(6);
  EXPECT_EQ(add('x').value().confirmed, 2U);
  nodes.at("a").delay = std::chrono::minutes(1);
  nodes.at("b").is_on = false;
  const Confirmations confirmations = add('y').value();
  EXPECT_THAT(confirmations.unreachable, testing::ElementsAre("a", "b"));
  EXPECT_THAT(confirmations.slow, testing::ElementsAre("a"));
}

TEST_F(ReplicatedTableTest, a_node_that_is_declared_dead_meanwhile_still_confirms_if_it_returns_in_time) {
  nodes.at("a").delay = std::chrono::seconds(1);
  nodes.at("b").delay = Replication::confirm_timeout;
  loop.post([this] { nodes.at("a").is_on = false; });
  loop.post_at(clock.now() + std::chrono::seconds(5), [this] { nodes.at("a").is_on = true; });
  EXPECT_EQ(add('x').value().confirmed, 2U);
  loop.post([this] { nodes.at("a").is_on = false; });
  EXPECT_THAT(add('y').value().unreachable, testing::ElementsAre("a"));
}

TEST_F(ReplicatedTableTest, a_node_that_cannot_write_does_not_confirm_and_tries_again) {
  {
    const test_state::Blocked full(nodes.at("a").folder / "state" / "letters.json");
    EXPECT_THAT(add('x')->unreachable, testing::ElementsAre("a"));
    pass(Replication::poll_interval);
    EXPECT_EQ(nodes.at("a").table.unstored().version, 1U);
  }
  pass(letters_spec.retry_pause);
  EXPECT_EQ(nodes.at("a").seen, "x");
  EXPECT_EQ(nodes.at("a").table.unstored().why, "");
}

TEST_F(ReplicatedTableTest, only_the_leader_writes_and_only_its_signature_for_this_table_counts) {
  EXPECT_FALSE(add('x', "a"));
  EXPECT_THAT(nodes.at("a").leadership.check_may_write().error().message(),
              testing::HasSubstr("a is a worker"));
  const TableFormat other{.name = "other", .prefix = "other\n", .max_bytes = 1000};
  EXPECT_FALSE(nodes.at("a").table.accept("7 unsigned"));
  EXPECT_FALSE(nodes.at("a").table.accept(other.sign(ca, "7 other").value()));
  EXPECT_FALSE(nodes.at("a").table.accept(letters_spec.format.sign(test_pki::new_ca(), "7 forged").value()));
  EXPECT_EQ(nodes.at("a").seen, "");
  EXPECT_EQ(nodes.at("a").table.accept(letters_spec.format.sign(ca, "7 good").value()), true);
}

}  // namespace
}  // namespace p2p
