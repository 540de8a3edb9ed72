#include "state/joined_cluster.hpp"

#include <algorithm>
#include <array>
#include <string>

#include <gtest/gtest.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"
#include "state/running_node.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;
namespace fs = std::filesystem;

/// All of it consists of this hexadecimal digit.
JoinedCluster cluster_of(char digit) {
  const std::string text(32, digit);
  JoinedCluster joined{.cluster_id = text,
                       .cluster_key = Secret(text),
                       .gossip_keys = {},
                       .ca_certificate = text,
                       .access_table = Secret(text)};
  joined.gossip_keys.emplace_back(text);
  return joined;
}

struct JoinedClusterTest : testing::Test {
  TempFolder folder;
  SystemRandom random;
  const fs::path root = folder / "state";
  StateDir state = std::move(*StateDir::open(root));

  /// The digit of the cluster that was joined, "own" for another one, "mixed" for parts of several.
  std::string found() {
    const auto reopened = StateDir::open(root);
    if (!reopened) return reopened.error().message();
    const auto keys = load_cluster_keys(*reopened, random);
    if (!keys) return keys.error().message();
    const auto ca = read_ca(*reopened);
    const std::string text(32, keys->cluster_key.reveal().front());
    const std::array parts{keys->cluster_id == text, keys->cluster_key.reveal() == text,
                           keys->gossip_keys.front().reveal() == text, ca && ca->certificate == text};
    const auto same = std::ranges::count(parts, true);
    return same == std::ssize(parts) ? text.substr(0, 1) : same == 0 ? "own" : "mixed";
  }
  [[nodiscard]] bool adopt(char digit) {
    const auto adopted = adopt_cluster(state, {}, cluster_of(digit), random);
    if (!adopted) ADD_FAILURE() << adopted.error().message();
    return adopted.has_value();
  }
};

TEST_F(JoinedClusterTest, a_new_machine_takes_over_the_keys) {
  ASSERT_TRUE(adopt('a'));
  EXPECT_EQ(found(), "a");
  EXPECT_TRUE(in_network_mode(state).value());
  EXPECT_FALSE(fs::exists(root / "earlier")) << "there was nothing to set aside";
}

TEST_F(JoinedClusterTest, a_new_machine_permits_format_5_only_if_the_cluster_does) {
  JoinedCluster finished = cluster_of('a');
  finished.permits_databases = true;
  ASSERT_TRUE(adopt_cluster(state, {}, finished, random));
  EXPECT_TRUE(permits_databases(state));
  ASSERT_TRUE(raise_format_for_databases(state) && state.write("stores/shop.db", "rows"));
  ASSERT_TRUE(adopt('b'));
  EXPECT_FALSE(permits_databases(state) || fs::exists(root / "stores"));
  EXPECT_EQ(content(root / "earlier" / finished.cluster_id / "stores/shop.db"), "rows");
  ASSERT_TRUE(adopt_cluster(state, {}, finished, random));
  EXPECT_FALSE(permits_databases(state)) << "only `upgrade finish` ends this machine's way back";
}

TEST_F(JoinedClusterTest, format_5_stays_in_its_cluster_but_the_stores_of_a_removed_coordinator_do_not) {
  ASSERT_TRUE(adopt('a'));
  ASSERT_TRUE(raise_format_for_databases(state) && state.write("stores/shop.db", "rows"));
  ASSERT_TRUE(raise_format_for_copies(state) && allow_journals(state));
  ASSERT_TRUE(set_format_for_coordinators(state, false) && set_format_for_coordinators(state, true));
  JoinedCluster as_coordinator = cluster_of('a');
  as_coordinator.ca_key = Secret(std::string("key"));
  ASSERT_TRUE(adopt_cluster(state, {}, as_coordinator, random));
  EXPECT_EQ(state_format(state), 5);
  EXPECT_FALSE(fs::exists(root / "stores"));
}

TEST_F(JoinedClusterTest, a_machine_that_has_settled_its_name_first_can_join) {
  ASSERT_TRUE(state.write("nodes/8001/node_id", "web1\n"));
  ASSERT_TRUE(adopt('a'));
  EXPECT_EQ(found(), "a");
  EXPECT_EQ(content(root / "nodes/8001/node_id"), "web1\n");
}

TEST_F(JoinedClusterTest, keys_of_the_own_cluster_are_set_aside) {
  const auto own = load_cluster_keys(state, random);
  ASSERT_TRUE(own);
  ASSERT_TRUE(write_ca(state, {.certificate = "own ca", .private_key = Secret("own ca key")}));
  ASSERT_TRUE(
      write_node_certificate(state, "hub", {.certificate = "own node", .private_key = Secret("key")}));
  for (const char* name : {"enrolment.json", "nodes/8001/peers.json", "nodes/8001/node_id", "network.json"})
    ASSERT_TRUE(state.write(name, "own"));
  ASSERT_TRUE(adopt('a'));
  EXPECT_EQ(found(), "a");
  EXPECT_FALSE(read_ca(state)->private_key) << "a worker has no key of a CA";
  EXPECT_FALSE(read_node_certificate(state, "hub")->has_value());
  for (const char* name : {"enrolment.json", "nodes/8001/peers.json"})
    EXPECT_FALSE(fs::exists(root / name)) << name;
  for (const char* name : {"nodes/8001/node_id", "network.json"})
    EXPECT_EQ(content(root / name), "own") << name;

  const fs::path aside = root / "earlier" / own->cluster_id;
  EXPECT_EQ(content(aside / "cluster.key"), own->cluster_key.reveal());
  EXPECT_EQ(content(aside / "gossip.keys"), own->gossip_keys.front().reveal());
  EXPECT_EQ(content(aside / "jwt/ed25519.seed"), own->jwt_seed.reveal());
  EXPECT_EQ(content(aside / "tls/ca.key"), "own ca key");
  EXPECT_EQ(content(aside / "tls/node-hub.pem"), "own node");
  EXPECT_EQ(content(aside / "enrolment.json"), "own");
  EXPECT_NE(load_cluster_keys(state, random)->jwt_seed.reveal(), own->jwt_seed.reveal());
}

TEST_F(JoinedClusterTest, what_was_set_aside_is_never_overwritten) {
  for (const char digit : {'a', 'b', 'a', 'c'}) ASSERT_TRUE(adopt(digit));
  const std::string a(32, 'a');
  EXPECT_NE(content(root / "earlier" / a / "jwt/ed25519.seed"),
            content(root / "earlier" / (a + "-2") / "jwt/ed25519.seed"));
  EXPECT_EQ(content(root / "earlier" / (a + "-2") / "cluster.key"), a);
}

TEST_F(JoinedClusterTest, the_same_cluster_again_refreshes_the_keys_and_keeps_certificates) {
  ASSERT_TRUE(adopt('a'));
  ASSERT_TRUE(write_node_certificate(state, "web1", {.certificate = "node", .private_key = Secret("key")}));
  JoinedCluster rotated = cluster_of('a');
  rotated.gossip_keys.insert(rotated.gossip_keys.begin(), Secret(std::string(32, 'n')));
  ASSERT_TRUE(adopt_cluster(state, {}, rotated, random));
  EXPECT_EQ(read_gossip_keys(state)->size(), 2U);
  EXPECT_TRUE(read_node_certificate(state, "web1")->has_value());
  EXPECT_FALSE(fs::exists(root / "earlier"));
}

TEST_F(JoinedClusterTest, keys_do_not_change_while_a_node_runs) {
  ASSERT_TRUE(adopt('a'));
  const std::string seed = content(root / "jwt/ed25519.seed");
  auto running = RunningNode::enter(state);
  ASSERT_TRUE(running && running->set_port(8001));
  const auto refused = adopt_cluster(state, {}, cluster_of('b'), random);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::conflict);
  EXPECT_NE(refused.error().message().find("the node at port 8001 (pid "), std::string::npos);
  EXPECT_EQ(found(), "a");
  EXPECT_TRUE(adopt('a')) << "a second node of this machine joins the same cluster, and nothing changes";
  EXPECT_EQ(content(root / "jwt/ed25519.seed"), seed);
}

TEST_F(JoinedClusterTest, the_machine_of_the_coordinator_does_not_join_its_own_cluster) {
  ASSERT_TRUE(adopt('a'));
  ASSERT_TRUE(write_ca(state, {.certificate = "certificate", .private_key = Secret("key")}));
  const auto refused = adopt_cluster(state, {}, cluster_of('a'), random);
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message().find("need no join token"), std::string::npos);
  EXPECT_TRUE(read_ca(state)->private_key);
}

TEST_F(JoinedClusterTest, what_is_no_key_is_refused) {
  ASSERT_TRUE(adopt('a'));
  std::array<JoinedCluster, 5> bad;
  for (JoinedCluster& joined : bad) joined = cluster_of('b');
  bad[0].cluster_id = "../../../../../../../../../../etc";
  bad[1].cluster_key = Secret("short");
  bad[2].gossip_keys.clear();
  for (int i = 0; i < 3; ++i) bad[3].gossip_keys.emplace_back(std::string(32, 'b'));
  bad[4].ca_certificate.clear();
  for (std::size_t i = 0; i < bad.size(); ++i) {
    const auto refused = adopt_cluster(state, {}, bad[i], random);
    ASSERT_FALSE(refused) << i;
    EXPECT_EQ(refused.error().code(), Errc::invalid_params) << refused.error().message();
  }
  EXPECT_EQ(found(), "a");
}

TEST_F(JoinedClusterTest, it_keeps_its_own_cluster_when_any_file_cannot_be_written) {
  ASSERT_TRUE(load_cluster_keys(state, random));
  ASSERT_TRUE(state.directory("tls"));
  {
    const Blocked file(root / "unfinished.json");
    ASSERT_FALSE(adopt_cluster(state, {}, cluster_of('1'), random));
  }
  EXPECT_EQ(found(), "own");
  for (const char* name :
       {"cluster.key", "gossip.keys", "jwt/ed25519.seed", "access.json", "cluster.json", "tls/ca.pem"}) {
    {
      const Blocked file(root / name);
      ASSERT_FALSE(adopt_cluster(state, {}, cluster_of('2'), random)) << name;
    }
    EXPECT_EQ(found(), "own") << name;
  }
}

/// Joins one cluster after another and reports each.
[[noreturn]] void join_for_ever(const StateDir& state, int output) {
  SystemRandom random;
  for (std::size_t i = 0;; ++i) {
    const char digit = "0123456789abcdef"[i % 16];
    if (!adopt_cluster(state, {}, cluster_of(digit), random)) ::_exit(1);
    if (::write(output, &digit, 1) != 1) ::_exit(2);
  }
}

TEST_F(JoinedClusterTest, killed_after_any_file_it_is_one_cluster_or_the_other) {
  const auto own = load_cluster_keys(state, random);
  ASSERT_TRUE(own);
  for (const char* name : {"unfinished.json", "cluster.key", "gossip.keys", "jwt/ed25519.seed", "access.json",
                           "cluster.json", "tls/ca.pem"}) {
    int pipe[2] = {-1, -1};
    ASSERT_EQ(::pipe(pipe), 0);
    const pid_t child = ::fork();
    if (child == 0) join_for_ever(state, pipe[1]);
    ::close(pipe[1]);
    char last = 0;
    ASSERT_EQ(::read(pipe[0], &last, 1), 1);
    const std::string before = content(root / name);
    for (int i = 0; i < 30'000 && content(root / name) == before; ++i) ::poll(nullptr, 0, 1);
    ::kill(child, SIGKILL);
    while (::read(pipe[0], &last, 1) == 1) {
    }
    ::close(pipe[0]);
    int status = 0;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    ASSERT_TRUE(WIFSIGNALED(status)) << "it ended by itself: " << status;
    const std::string now = found();
    const char next = "123456789abcdef0"[last <= '9' ? last - '0' : last - 'a' + 10];
    EXPECT_TRUE(now == std::string(1, last) || now == std::string(1, next))
        << now << " after " << last << ", killed at " << name;
  }
  EXPECT_EQ(content(root / "earlier" / own->cluster_id / "cluster.key"), own->cluster_key.reveal());
}

}  // namespace
}  // namespace p2p
