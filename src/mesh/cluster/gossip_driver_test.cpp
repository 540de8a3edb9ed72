// Nodes with real sockets on loopback, each with a gossip thread of its own, that share the main loop of the
// test.
#include "cluster/gossip_driver.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <semaphore>

#include <gtest/gtest.h>

#include "cluster/log_rate_limiter.hpp"
#include "gossip/codec.hpp"
#include "gossip/keyring.hpp"
#include "gossip/serf_message.hpp"
#include "model/previous_release.hpp"
#include "net/http_server/http_server.hpp"
#include "net/sockets/udp_socket.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using Kind = gossip::MemberEventKind;

struct NoHttp final : HttpHandler {
  void on_request(const HttpRequest&, HttpExchange& exchange) override {
    exchange.respond({.body = "hello"});
  }
  std::size_t body_limit(const HttpRequest&) override { return 0; }
  std::string error_body(const Error&, std::string&) override { return {}; }
};

/// Shorter times than in production, except for refuting a suspicion: a busy machine must not make nodes look
/// dead.
gossip::SerfConfig quick() {
  gossip::SerfConfig config;
  config.swim.probe_interval_ms = 100;
  config.swim.probe_timeout_ms = 50;
  config.swim.gossip_interval_ms = 20;
  config.swim.push_pull_interval_ms = 1'000;
  config.swim.suspicion_mult = 30;
  config.swim.suspicion_max_ms = 5'000;
  config.swim.leave_linger_ms = 100;
  config.swim.reclaim_ms = 1'000;
  return config;
}

class Node final : public GossipListener {
 public:
  Node(Loop& loop, const Clock& clock, Random& random, BlockingPool& pool, std::string id,
       std::vector<std::string> seeds, char key = 'k', gossip::Tags more = {},
       const Endpoint& place = *Endpoint::parse("127.0.0.1", 0),
       std::function<void(const std::vector<std::string>&)> remember = {},
       std::function<bool(const std::vector<Secret>&)> keep_keys = {})
      : server_(loop, handler_, log, {}, "") {
    server_.divert_non_http(std::string("\x0a\x00\x06", 3), [this](HttpServer::Diverted connection) {
      driver->accept_stream(connection.socket.release(), connection.client, std::move(connection.read));
    });
    at = *server_.listen(place);
    GossipSettings settings;
    settings.node_id = std::move(id);
    settings.listen = settings.advertise = at;
    settings.tags = std::move(more);
    settings.tags["role"] = "worker";
    settings.keys.emplace_back(std::string(32, key));
    settings.seeds = std::move(seeds);
    settings.config = quick();
    settings.save_members = std::move(remember);
    settings.save_keys = std::move(keep_keys);
    auto made = GossipDriver::make(std::move(settings), loop, *this, clock, random, pool, log);
    EXPECT_TRUE(made) << made.error().message();
    driver = *std::move(made);
    view_before_start = driver->view();
    driver->start();
  }

  void on_cluster_changed(const ClusterViewPtr&, const std::vector<gossip::MemberEvent>& more) override {
    for (const gossip::MemberEvent& event : more) events.push_back(event);
  }
  void on_id_conflict(const Endpoint& at_there) override { conflict = at_there; }
  void on_left() override { gone = true; }

  [[nodiscard]] std::size_t alive() const { return driver->view()->count(MemberStatus::alive); }
  [[nodiscard]] MemberStatus sees(std::string_view id) const {
    const ClusterViewPtr view = driver->view();
    const ClusterMember* member = view->find(id);
    return member == nullptr ? MemberStatus::left : member->status;
  }
  [[nodiscard]] std::string tag(std::string_view id, std::string_view key) const {
    const ClusterViewPtr view = driver->view();
    const ClusterMember* member = view->find(id);
    return member == nullptr ? std::string() : std::string(member->tag(key));
  }
  [[nodiscard]] int event_count(Kind kind, std::string_view name) const {
    int count = 0;
    for (const gossip::MemberEvent& event : events)
      count += event.kind == kind && (event.node ? event.node->name : event.name) == name ? 1 : 0;
    return count;
  }

  CaptureLog log;
  Endpoint at;
  std::unique_ptr<GossipDriver> driver;
  ClusterViewPtr view_before_start;
  std::vector<gossip::MemberEvent> events;
  std::optional<Endpoint> conflict;
  bool gone = false;

 private:
  NoHttp handler_;
  HttpServer server_;
};

struct GossipDriverTest : testing::Test {
  Node& add(const std::string& id, char key = 'k', gossip::Tags tags = {}) {
    if (tags.contains("inst")) tags.try_emplace("proto_level", std::to_string(protocol_level));
    std::vector<std::string> seeds;
    if (!nodes.empty()) seeds.push_back(nodes.front()->at.text());
    return *nodes.emplace_back(std::make_unique<Node>(loop, clock, random, pool, id, seeds, key, tags,
                                                      *Endpoint::parse("127.0.0.1", 0), remember, keep_keys));
  }
  bool until(const std::function<bool()>& holds) {
    const Instant end = clock.now() + 60s;
    while (!holds() && clock.now() < end) loop.poll();
    return holds();
  }
  [[nodiscard]] bool all_see(std::size_t alive) const {
    return std::ranges::all_of(nodes, [&](const auto& node) { return node->alive() == alive; });
  }
  void TearDown() override {
    for (const auto& node : nodes) node->driver->stop();
    loop.poll();
  }

  std::function<void(const std::vector<std::string>&)> remember;  // of the nodes that are added
  std::function<bool(const std::vector<Secret>&)> keep_keys;
  SystemClock clock;
  SystemRandom random;
  Loop loop{clock, nullptr};
  std::vector<std::unique_ptr<Node>> nodes;
  BlockingPool pool;
};

TEST_F(GossipDriverTest, nodes_find_each_other_through_one_seed_and_see_changed_tags) {
  Node& a = add("a");
  Node& b = add("b");
  Node& c = add("c");
  ASSERT_TRUE(until([&] { return all_see(3); })) << c.log.text();
  EXPECT_TRUE(b.driver->view()->joined);
  EXPECT_EQ(a.tag("c", "role"), "worker");
  EXPECT_TRUE(until([&] { return a.event_count(Kind::joined, "c") == 1; }));
  ASSERT_TRUE(c.driver->set_tags({{"role", "worker"}, {"zone", "x"}}));
  EXPECT_TRUE(until([&] { return a.tag("c", "zone") == "x" && b.tag("c", "zone") == "x"; }));
  EXPECT_FALSE(c.driver->set_tags({{"zone", std::string(600, 'x')}})) << "what does not fit is refused here";
}

TEST_F(GossipDriverTest, a_node_sees_itself_before_gossip_starts) {
  const Node& a = add("a");
  ASSERT_EQ(a.view_before_start->members().size(), 1U);
  EXPECT_TRUE(a.view_before_start->members().front().is_self);
  EXPECT_EQ(a.view_before_start->members().front().tag("role"), "worker");
}

TEST_F(GossipDriverTest, messages_are_counted_and_round_trips_measured) {
  Node& a = add("a");
  add("b");
  ASSERT_TRUE(until([&] { return all_see(2) && a.driver->counters().round_trips.last("b").has_value(); }));
  const GossipCounters& counters = a.driver->counters();
  const auto of = [](const GossipCounters::ByType& counts, std::string_view name) {
    return counts[static_cast<std::size_t>(std::ranges::find(gossip::message_names, name) -
                                           gossip::message_names.begin())]
        .get();
  };
  EXPECT_GT(of(counters.messages_out, "ping"), 0U);
  EXPECT_GT(of(counters.messages_in, "ack"), 0U);
  EXPECT_GT(of(counters.messages_in, "push_pull"), 0U);
  EXPECT_EQ(of(counters.messages_in, "error"), 0U);
  EXPECT_GE(a.driver->counters().round_trips.all().count(), 1U);
  EXPECT_EQ(a.driver->counters().round_trips.last("a"), std::nullopt) << "a node does not probe itself";
  EXPECT_FALSE(a.driver->view()->detached);
}

TEST_F(GossipDriverTest, a_node_that_leaves_has_left_and_one_that_stops_responding_is_dead) {
  Node& a = add("a");
  Node& b = add("b");
  Node& c = add("c");
  add("d");
  ASSERT_TRUE(until([&] { return all_see(4); }));
  b.driver->leave();
  ASSERT_TRUE(until([&] { return b.gone; }));
  b.driver->stop();
  c.driver->stop();
  ASSERT_TRUE(until([&] { return a.event_count(Kind::failed, "c") == 1; })) << a.log.text();
  EXPECT_EQ(a.sees("c"), MemberStatus::dead);
  EXPECT_EQ(a.sees("b"), MemberStatus::left);
  EXPECT_EQ(a.event_count(Kind::failed, "b"), 0);
  bool done = false;
  a.driver->forget_node("c", [&](Result<void> forgotten) { done = forgotten.has_value(); });
  EXPECT_TRUE(until([&] { return done && a.driver->view()->find("c") == nullptr; }));
}

TEST_F(GossipDriverTest, a_node_with_another_key_is_no_member_and_is_logged_once) {
  Node& a = add("a");
  add("b");
  Node& other_cluster = add("s", 'x');
  ASSERT_TRUE(until([&] { return a.driver->counters().decrypt_failed > 0 && a.alive() == 2; }));
  EXPECT_EQ(a.driver->view()->find("s"), nullptr);
  EXPECT_FALSE(other_cluster.driver->view()->joined);
  EXPECT_EQ(other_cluster.alive(), 1U);
  EXPECT_TRUE(until([&] { return a.driver->counters().decrypt_failed > 1; })) << "it tries again";
  EXPECT_EQ(a.log.count("a TCP message not encrypted with a key"), 1U);
}

TEST_F(GossipDriverTest, a_node_older_than_the_previous_release_counts_as_dead) {
  Node& a = add("a", 'k', {{"inst", "a1-x"}});
  add("previous", 'k', {{"inst", "p1-x"}, {"proto_level", std::to_string(previous_release_level)}});
  add("older", 'k', {{"inst", "o1-x"}, {"proto_level", std::to_string(previous_release_level - 1)}});
  ASSERT_TRUE(until([&] {
    return a.driver->view()->find("older") != nullptr && a.driver->view()->find("previous") != nullptr;
  }));
  EXPECT_EQ(a.sees("previous"), MemberStatus::alive);
  EXPECT_EQ(a.sees("older"), MemberStatus::dead);
}

TEST_F(GossipDriverTest, the_second_node_with_the_same_id_gets_a_conflict) {
  Node& a = add("a", 'k', {{"inst", "a1-x"}});
  Node& first = add("b", 'k', {{"inst", "b1-x"}});
  ASSERT_TRUE(until([&] { return all_see(2); }));
  Node& second = add("b", 'k', {{"inst", "b2-x"}});
  ASSERT_TRUE(until([&] { return second.conflict.has_value(); })) << second.log.text();
  EXPECT_EQ(*second.conflict, first.at);
  EXPECT_EQ(a.driver->view()->find("b")->endpoint, first.at);
  EXPECT_TRUE(until([&] { return a.sees("b") == MemberStatus::alive; }));
}

TEST_F(GossipDriverTest, a_node_restarted_at_another_address_joins_once_its_old_address_is_dead) {
  Node& a = add("a", 'k', {{"inst", "a1-x"}});
  Node& first = add("b", 'k', {{"inst", "b1-x"}});
  ASSERT_TRUE(until([&] { return all_see(2); }));
  first.driver->stop();
  Node& second = add("b", 'k', {{"inst", "b2-x"}});
  const std::string expected = "b is still registered at " + first.at.text() + ", which does not respond";
  ASSERT_TRUE(until([&] { return second.driver->view()->join_status.starts_with(expected); }))
      << second.log.text();
  EXPECT_FALSE(second.driver->view()->joined);
  EXPECT_EQ(second.log.count("not joined: " + expected), 1U);
  ASSERT_TRUE(until([&] { return second.driver->view()->joined; })) << second.log.text();
  EXPECT_TRUE(until([&] { return a.driver->view()->find("b")->endpoint == second.at; }));
  EXPECT_FALSE(second.conflict.has_value());
}

TEST_F(GossipDriverTest, last_seen_of_a_dead_node_is_before_its_suspicion) {
  Node& a = add("a");
  Node& b = add("b");
  ASSERT_TRUE(until([&] { return all_see(2); }));
  b.driver->stop();
  ASSERT_TRUE(until([&] { return a.sees("b") == MemberStatus::suspected; }));
  const Instant suspected = a.driver->view()->find("b")->status_since;
  ASSERT_TRUE(until([&] { return a.sees("b") == MemberStatus::dead; }));
  const ClusterViewPtr view = a.driver->view();
  const ClusterMember* member = view->find("b");
  EXPECT_GT(member->status_since, suspected + 500ms);
  EXPECT_LE(member->last_seen, suspected + 500ms);
  EXPECT_GE(member->last_seen, suspected - 10s);
}

TEST_F(GossipDriverTest, of_two_nodes_started_in_the_same_millisecond_the_random_part_decides) {
  add("a", 'k', {{"inst", "a1-x"}});
  Node& first = add("b", 'k', {{"inst", "b1-y"}});
  ASSERT_TRUE(until([&] { return all_see(2); }));
  Node& second = add("b", 'k', {{"inst", "b1-z"}});
  ASSERT_TRUE(until([&] { return second.conflict.has_value(); })) << second.log.text();
  EXPECT_EQ(*second.conflict, first.at);
  EXPECT_FALSE(first.conflict.has_value());
}

TEST_F(GossipDriverTest, a_hanging_disk_does_not_stop_gossip) {
  struct Disk {
    std::atomic<bool> called{false};
    std::binary_semaphore hangs{0};
  };
  const auto disk = std::make_shared<Disk>();  // the pool may use it after this test
  remember = [disk](const std::vector<std::string>&) {
    disk->called = true;
    disk->hangs.acquire();
    disk->hangs.release();  // and for nodes that join later
  };
  Node& a = add("a");
  remember = nullptr;
  Node& b = add("b");
  EXPECT_TRUE(until([&] { return disk->called.load(); })) << "b is to be remembered";
  EXPECT_TRUE(b.driver->set_tags({{"role", "worker"}, {"zone", "x"}}));
  EXPECT_TRUE(until([&] { return a.tag("b", "zone") == "x"; }));
  EXPECT_TRUE(until([&] { return a.driver->counters().round_trips.last("b").has_value(); }));
  a.driver->stop();  // it fetches nothing any more
  disk->hangs.release();
}

TEST_F(GossipDriverTest, an_event_reaches_every_node_once) {
  Node& a = add("a");
  Node& b = add("b");
  Node& c = add("c");
  ASSERT_TRUE(until([&] { return all_see(3); }));
  const auto all_received = [&](int times) {
    return std::ranges::all_of(
        nodes, [&](const auto& node) { return node->event_count(Kind::user_event, "p2p.rescan") == times; });
  };
  b.driver->user_event("p2p.rescan", "now");
  EXPECT_TRUE(until([&] { return all_received(1); }));
  a.driver->user_event("p2p.rescan", "again");
  EXPECT_TRUE(until([&] { return all_received(2); }));
  c.driver->user_event("p2p.rescan", "and again");
  EXPECT_TRUE(until([&] { return all_received(3); })) << "the earlier ones are not delivered twice";
}

TEST_F(GossipDriverTest, a_degraded_node_tells_all_others_and_also_when_it_recovers) {
  Node& a = add("a");
  Node& b = add("b");
  ASSERT_TRUE(until([&] { return all_see(2); }));
  b.driver->set_degraded_reasons("loop,fd");
  ASSERT_TRUE(until([&] { return a.tag("b", "deg") == "loop,fd"; }));
  EXPECT_TRUE(until([&] { return a.sees("b") == MemberStatus::alive; })) << "degraded is not dead";
  b.driver->set_degraded_reasons("");
  EXPECT_TRUE(until([&] { return a.tag("b", "deg").empty(); }));
  b.driver->set_draining(true);
  EXPECT_TRUE(until([&] { return a.driver->view()->find("b")->draining(); }));
}

TEST_F(GossipDriverTest, a_node_on_loopback_refuses_other_members_and_logs_it_once) {
  Node& a = add("a");
  ASSERT_TRUE(until([&] { return all_see(1); }));
  const auto udp = *UdpSocket::bind(*Endpoint::parse("127.0.0.1", 0));
  gossip::Keyring keys = *gossip::Keyring::make(Secret(std::string(32, 'k')), random);
  const auto announce = [&](const char* name, const char* address) {
    const gossip::Alive alive{
        1, gossip::NodeInfoPtr(new gossip::NodeInfo(name, *Endpoint::parse(address, 9), {}))};
    (void)udp->send(a.at, keys.seal(gossip::encode_packet(std::vector<gossip::Message>{alive})));
  };
  for (int i = 0; i < 5; ++i) announce("far", "192.0.2.1");
  announce("near", "127.0.0.7");
  ASSERT_TRUE(until([&] { return a.driver->view()->find("near") != nullptr; })) << a.log.text();
  EXPECT_EQ(a.driver->view()->find("far"), nullptr);
  EXPECT_EQ(a.driver->counters().rejected_addresses.get(), 5U);
  EXPECT_EQ(a.log.count("it lists nodes on other machines"), 1U);
}

TEST_F(GossipDriverTest, invalid_packets_change_nothing_and_are_counted) {
  Node& a = add("a");
  add("b");
  ASSERT_TRUE(until([&] { return all_see(2); }));
  const auto udp = *UdpSocket::bind(*Endpoint::parse("127.0.0.1", 0));
  std::string junk(300, '\0');
  for (int i = 0; i < 500; ++i) {
    for (std::size_t at = 0; at < junk.size(); ++at)
      junk[at] = static_cast<char>(i * 31 + static_cast<int>(at) * 7);
    (void)udp->send(a.at, std::string_view(junk).substr(0, static_cast<std::size_t>(i) % junk.size()));
  }
  ASSERT_TRUE(until([&] { return a.driver->counters().decrypt_failed >= 100; }));
  EXPECT_TRUE(until([&] { return all_see(2); }));
  EXPECT_EQ(a.log.count("repeats within a minute"), 1U);
}

/// A key query as sent by `serf keys`.
std::string key_query(std::string_view name, std::string_view key, std::uint32_t id) {
  gossip::Query query;
  query.ltime = id;
  query.id = id;
  query.from = *Endpoint::parse("127.0.0.1", 9);
  query.source_node = "an-agent";
  query.timeout_ns = 5'000'000'000;
  query.name = name;
  query.payload = gossip::encode_serf(gossip::KeyRequest{std::string(key)});
  const std::vector<gossip::Message> parts{
      gossip::Alive{id, new gossip::NodeInfo(query.source_node, query.from, gossip::Bytes())},
      gossip::User{gossip::encode_serf(query)}};
  return gossip::encode_packet(parts);
}

TEST_F(GossipDriverTest, key_changes_by_another_member_are_stored_and_logged_as_a_warning) {
  std::mutex mutex;
  std::vector<std::string> kept;  // of the last time
  bool is_disk_full = true;       // the first time
  keep_keys = [&](const std::vector<Secret>& keys) {
    const std::lock_guard hold(mutex);
    if (std::exchange(is_disk_full, false)) return false;
    kept.clear();
    for (const Secret& key : keys) kept.emplace_back(key.reveal());
    return true;
  };
  Node& a = add("a");
  auto keys = *gossip::Keyring::make(Secret(std::string(32, 'k')), random);
  const auto udp = *UdpSocket::bind(*Endpoint::parse("127.0.0.1", 0));
  const std::string old_key(32, 'k'), new_key(32, 'n');
  const auto becomes = [&](const std::vector<std::string>& expected) {
    return until([&] {
      const std::lock_guard hold(mutex);
      return kept == expected;
    });
  };
  ASSERT_TRUE(udp->send(a.at, keys.seal(key_query("_serf_install-key", new_key, 1))));
  ASSERT_TRUE(becomes({old_key, new_key})) << a.log.text();
  ASSERT_TRUE(udp->send(a.at, keys.seal(key_query("_serf_use-key", new_key, 2))));
  ASSERT_TRUE(becomes({new_key, old_key})) << a.log.text();
  ASSERT_TRUE(udp->send(a.at, keys.seal(key_query("_serf_remove-key", old_key, 3))));
  ASSERT_TRUE(becomes({new_key})) << a.log.text();
  EXPECT_EQ(a.log.count("another node or a Serf agent changed the cluster's keys"), 3U);
}

TEST_F(GossipDriverTest, a_flood_of_joins_does_not_fill_the_log) {
  Node& a = add("a");
  ASSERT_TRUE(until([&] { return all_see(1); }));
  auto keys = *gossip::Keyring::make(Secret(std::string(32, 'k')), random);
  const auto udp = *UdpSocket::bind(*Endpoint::parse("127.0.0.1", 0));
  std::vector<gossip::Message> parts;
  for (std::size_t i = 0; i < 3 * LogRateLimiter::max_lines; ++i)
    parts.emplace_back(
        gossip::Alive{1, new gossip::NodeInfo("made-up-" + std::to_string(i),
                                              *Endpoint::parse("127.0.0.1", 9), gossip::Bytes())});
  for (const gossip::Message& part : parts)
    ASSERT_TRUE(udp->send(a.at, keys.seal(gossip::encode_packet({&part, 1}))));
  ASSERT_TRUE(until([&] { return a.driver->view()->members().size() > 2 * LogRateLimiter::max_lines; }));
  EXPECT_EQ(a.log.count("has joined"), LogRateLimiter::max_lines);
  EXPECT_EQ(a.log.count("further events are only counted"), 1U);
}

TEST_F(GossipDriverTest, a_node_waiting_for_its_seed_reports_it_and_joins_when_it_appears) {
  Endpoint later;
  {
    NoHttp handler;
    CaptureLog log;
    HttpServer brief(loop, handler, log, {}, "");
    later = *brief.listen(*Endpoint::parse("127.0.0.1", 0));
  }
  nodes.push_back(std::make_unique<Node>(loop, clock, random, pool, "w", std::vector{later.text()}));
  Node& worker = *nodes.back();
  EXPECT_EQ(worker.view_before_start->join_status, later.text() + ": not tried yet");
  ASSERT_TRUE(until([&] { return worker.log.has("waiting for " + later.text()); })) << worker.log.text();
  EXPECT_TRUE(
      until([&] { return worker.driver->view()->join_status.find("(attempt ") != std::string::npos; }));
  EXPECT_FALSE(worker.driver->view()->joined);
  Node& coordinator = *nodes.emplace_back(std::make_unique<Node>(
      loop, clock, random, pool, "c", std::vector<std::string>{}, 'k', gossip::Tags{}, later));
  EXPECT_TRUE(until([&] { return all_see(2) && worker.driver->view()->joined; })) << worker.log.text();
  EXPECT_TRUE(coordinator.driver->view()->joined) << "it needs no other node";
}

}  // namespace
}  // namespace p2p
