#include "node/node_cluster.hpp"

#include <algorithm>

#include <gtest/gtest.h>

#include "cluster/catalogue_document.hpp"
#include "cluster/degraded_state.hpp"
#include "config/config_values.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using Names = std::vector<std::string>;

/// A node without other members, with its own gossip thread.
class Alone {
 public:
  explicit Alone(const Clock& clock) : loop_(clock, &pool_) {
    std::vector<Secret> keys;
    keys.emplace_back(std::string(32, 'k'));
    NodeFacts facts{.node_id = "me",
                    .role = "coordinator",
                    .cluster_id = "c",
                    .version = "1",
                    .listen = *Endpoint::parse("127.0.0.1", 0),
                    .started_wall = clock.wall(),
                    .started = clock.now()};
    auto made = NodeCluster::make(
        Config{}, facts, std::move(keys), {}, nullptr, {loop_, clock, random_, pool_, log},
        {.join_failed = [] {},
         .id_in_use = [](const std::string&) {},
         .save_members = [](const std::vector<std::string>&) {},
         .sign = [](const PeerHttpClient::UnsignedRequest&) { return Result<std::string>("token"); },
         .changed = [this](const ClusterViewPtr& view,
                           const std::vector<gossip::MemberEvent>&) { seen.push_back(*view->find("me")); }});
    EXPECT_TRUE(made) << made.error().message();
    cluster = *std::move(made);
    cluster->start();
  }
  Alone(const Alone&) = delete;
  Alone& operator=(const Alone&) = delete;
  ~Alone() {
    cluster->stop();
    loop_.poll();
  }

  void poll() { loop_.poll(); }
  bool until(const std::function<bool()>& holds) {
    const SystemClock real;
    for (const Instant end = real.now() + 60s; !holds() && real.now() < end;) loop_.poll();
    return holds();
  }
  /// Returns the hash.
  std::string offer(const Names& names, bool complete = true) {
    std::vector<OfferedService> services;
    for (const std::string& name : names) services.push_back({.name = name, .version = "1"});
    const CatalogueDocumentPtr document = *read_catalogue(write_catalogue(services));
    cluster->announce_services(names, document, document->hash, complete);
    return document->hash;
  }

  CaptureLog log;
  std::vector<ClusterMember> seen;  ///< this node in each view

 private:
  SystemRandom random_;
  BlockingPool pool_;
  Loop loop_;

 public:
  std::unique_ptr<NodeCluster> cluster;  // goes before what it stands on
};

TEST(NodeCluster, its_first_announcement_includes_its_services) {
  const ManualClock clock;
  Alone node(clock);
  node.offer({});
  node.poll();
  EXPECT_TRUE(node.seen.empty()) << "not announced before its services are loaded";
  const std::string hash = node.offer({"system"});
  ASSERT_TRUE(node.until([&] { return !node.seen.empty(); }));
  EXPECT_EQ(node.seen.front().tag("svc"), "system");
  EXPECT_EQ(node.seen.front().tag("cat"), hash);
  EXPECT_EQ(node.seen.front().tag("cat_index"), hash);
}

TEST(NodeCluster, is_not_announced_before_all_services_are_loaded) {
  const ManualClock clock;
  Alone node(clock);
  node.offer({"system"}, false);
  node.poll();
  EXPECT_TRUE(node.seen.empty()) << "other nodes would take this for the complete list";
  node.offer({"news", "system"});
  ASSERT_TRUE(node.until([&] { return !node.seen.empty(); }));
  EXPECT_EQ(node.seen.front().tag("svc"), "news,system");
}

TEST(NodeCluster, is_announced_after_a_second_without_services) {
  ManualClock clock;
  Alone node(clock);
  clock.advance(999ms);
  node.poll();
  EXPECT_TRUE(node.seen.empty());
  clock.advance(1ms);  // its thread does not run before that
  EXPECT_TRUE(node.until([&] { return !node.seen.empty(); }));
}

TEST(NodeCluster, a_change_of_services_is_announced_once) {
  const SystemClock clock;
  Alone node(clock);
  const std::string before = node.offer({"system"});
  ASSERT_TRUE(node.until([&] { return !node.seen.empty(); }));
  const std::uint64_t incarnation = node.seen.front().incarnation;
  const std::string after = node.offer({"news", "system"});
  ASSERT_TRUE(node.until([&] { return node.seen.back().tag("cat") == after; }));
  for (const ClusterMember& self : node.seen)
    EXPECT_EQ(self.tag("svc"), self.tag("cat") == after ? "news,system" : "system") << "both together";
  EXPECT_EQ(node.seen.back().incarnation, incarnation + 1);
  node.cluster->set_tags({{"zone", "a"}});
  ASSERT_TRUE(node.until([&] { return node.seen.back().tag("zone") == "a"; }));
  EXPECT_EQ(node.seen.back().tag("cat"), after);
  EXPECT_EQ(node.seen.back().incarnation, incarnation + 2);
  EXPECT_FALSE(node.log.has("tags: the new ones were not announced"));
}

TEST(ServicesTag, lists_running_services_in_order_and_the_number_of_omitted_ones) {
  EXPECT_EQ(services_tag({}), "");
  EXPECT_EQ(services_tag({"system", "prices"}), "prices,system");
  std::vector<std::string> many;
  for (int i = 0; i < 60; ++i) many.push_back("service_" + std::to_string(100 + i));
  const std::string cut = services_tag(many);
  EXPECT_LE(cut.size(), 200U);
  EXPECT_GT(cut.size(), 180U);
  const std::size_t listed = static_cast<std::size_t>(std::ranges::count(cut, ','));
  EXPECT_TRUE(cut.ends_with(",+" + std::to_string(60 - listed))) << cut;
  EXPECT_EQ(services_tag({std::string(300, 'x')}), "+1");
  EXPECT_EQ(services_tag({"system", "prices"}, 9), "prices,+1");
}

TEST(ServicesTag, is_shortened_to_leave_room_for_the_operators_tags) {
  EXPECT_EQ(services_room({{"role", "worker"}}), 200U);
  const gossip::Tags large{{"role", "worker"}, {"zone", std::string(350, 'z')}};
  const std::size_t room = services_room(large);
  EXPECT_LT(room, 120U);
  EXPECT_GT(room, 60U);
  gossip::Tags all = large;
  all.insert({{"cat", std::string(16, 'f')},
              {"deg", DegradedReasons::all_reasons().text()},
              {"drain", "1"},
              {"svc", std::string(room, 's')}});
  EXPECT_TRUE(gossip::encode_tags(all));
  EXPECT_EQ(services_room({{"zone", std::string(600, 'z')}}), 0U);
}

TEST(ServicesTag, leaves_room_for_all_other_tags_that_a_node_may_set) {
  std::size_t most = 500;
  while (most > 0 && !check_tags({{"notes", std::string(most, 'x')}})) --most;
  gossip::Tags tags{{"role", "coordinator"},
                    {"ver", std::string(16, '9')},
                    {"scheme", "https"},
                    {"inst", std::string(13, 'z')},
                    {"notes", std::string(most, 'x')}};
  Names many;
  for (int i = 0; i < 60; ++i) many.push_back("service_" + std::to_string(100 + i));
  tags["svc"] = services_tag(many, services_room(tags));
  EXPECT_TRUE(tags["svc"].starts_with("service_100,")) << tags["svc"];
  tags["cat"] = std::string(16, 'f');
  tags["drain"] = "1";
  tags["deg"] = "loop,mem,fd,sampler";
  EXPECT_TRUE(gossip::encode_tags(tags));
}

TEST(InstanceTag, is_the_start_time_in_milliseconds_and_a_random_part) {
  struct Fixed final : Random {
    void fill(std::span<std::byte> bytes) override { std::ranges::fill(bytes, std::byte{0}); }
  } zero;
  EXPECT_EQ(instance_tag(WallTime(std::chrono::milliseconds(36 * 36 + 35)), zero), "10z-0000");
  SystemRandom random;
  const WallTime now = SystemClock().wall();
  EXPECT_NE(instance_tag(now, random), instance_tag(now, random)) << "two starts in one millisecond are two";
}

}  // namespace
}  // namespace p2p
