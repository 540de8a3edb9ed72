#include "state/cluster_keys.hpp"

#include <string>

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;

struct ClusterKeysTest : testing::Test {
  TempFolder folder;
  SystemRandom random;
  StateDir state = std::move(*StateDir::open(folder / "state"));

  std::string problem() {
    const auto keys = load_cluster_keys(state, random);
    return keys ? "loaded" : keys.error().message();
  }
};

TEST_F(ClusterKeysTest, are_created_at_the_first_start_and_kept) {
  const auto first = load_cluster_keys(state, random);
  ASSERT_TRUE(first) << first.error().message();
  EXPECT_EQ(first->cluster_id.size(), 32U);
  EXPECT_EQ(first->cluster_key.size(), 32U);
  EXPECT_EQ(first->jwt_seed.size(), 32U);
  EXPECT_NE(first->cluster_key.reveal(), first->jwt_seed.reveal());
  const auto reloaded = load_cluster_keys(state, random);
  ASSERT_TRUE(reloaded);
  EXPECT_EQ(reloaded->cluster_id, first->cluster_id);
  EXPECT_EQ(reloaded->cluster_key.reveal(), first->cluster_key.reveal());
  EXPECT_EQ(reloaded->jwt_seed.reveal(), first->jwt_seed.reveal());
}

TEST_F(ClusterKeysTest, rotated_gossip_keys_are_used_at_the_next_start) {
  ASSERT_EQ(problem(), "loaded");
  std::vector<Secret> keys;
  keys.emplace_back(std::string(32, 'b'));
  keys.emplace_back(std::string(32, 'a'));
  ASSERT_TRUE(write_gossip_keys(state, keys));
  const auto reloaded = load_cluster_keys(state, random);
  ASSERT_TRUE(reloaded) << reloaded.error().message();
  ASSERT_EQ(reloaded->gossip_keys.size(), 2U);
  EXPECT_EQ(reloaded->gossip_keys[0].reveal(), std::string(32, 'b'));
  keys.emplace_back(std::string(16, 'c'));
  EXPECT_FALSE(write_gossip_keys(state, keys));
  EXPECT_FALSE(write_gossip_keys(state, {}));
  EXPECT_EQ(read_gossip_keys(state)->size(), 2U) << "refused, and as it was";
}

TEST_F(ClusterKeysTest, another_state_directory_has_another_cluster_id) {
  const auto other = StateDir::open(folder / "other");
  ASSERT_TRUE(other);
  EXPECT_NE(load_cluster_keys(state, random)->cluster_id, load_cluster_keys(*other, random)->cluster_id);
}

TEST_F(ClusterKeysTest, a_missing_key_file_is_reported_and_never_recreated) {
  ASSERT_EQ(problem(), "loaded");
  ASSERT_TRUE(state.directory("nodes/8001"));
  for (const char* name : {"cluster.key", "jwt/ed25519.seed", "cluster.json"}) {
    const auto path = folder / "state" / name;
    const std::string good = content(path);
    std::filesystem::remove(path);
    EXPECT_NE(problem().find(std::string(name) + ": is missing"), std::string::npos) << problem();
    EXPECT_FALSE(std::filesystem::exists(path)) << name;
    put(path, good);
    EXPECT_EQ(problem(), "loaded");
  }
}

TEST_F(ClusterKeysTest, a_truncated_key_file_is_reported_and_never_recreated) {
  ASSERT_EQ(problem(), "loaded");
  for (const char* name : {"cluster.key", "jwt/ed25519.seed", "cluster.json"}) {
    const auto path = folder / "state" / name;
    const std::string good = content(path);
    for (const std::string& torn :
         {std::string(), good.substr(0, good.size() / 2), good + "x", std::string(32, '\0')}) {
      put(path, torn);
      EXPECT_NE(problem().find(path.native() + ": is damaged ("), std::string::npos) << problem();
      EXPECT_EQ(content(path), torn);
    }
    put(path, good);
    EXPECT_EQ(problem(), "loaded");
  }
}

TEST_F(ClusterKeysTest, a_cluster_file_of_another_format_is_refused) {
  put(folder / "state/cluster.json", R"({"cluster_id":"9f2c41d07be8a6135c0e7d44b1a2f386","format":6})");
  EXPECT_NE(problem().find("has a format other than 1"), std::string::npos);
  for (const char* invalid :
       {R"({"format":1})", R"({"cluster_id":7,"format":1})", R"({"cluster_id":"../..","format":1})",
        R"({"cluster_id":"9F2C41D07BE8A6135C0E7D44B1A2F386","format":1})", "[]"}) {
    put(folder / "state/cluster.json", invalid);
    EXPECT_NE(problem().find("is damaged"), std::string::npos) << invalid;
  }
}

}  // namespace
}  // namespace p2p
