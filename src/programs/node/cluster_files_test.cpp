#include "node/cluster_files.hpp"

#include <filesystem>
#include <set>

#include <gtest/gtest.h>

#include "access/coordinators/parting_tables.hpp"
#include "state/cluster_keys.hpp"
#include "state/joined_cluster.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

/// A state directory in which no node of this release has run. The names are spelled out because releases have written them.
struct ClusterFilesTest : ::testing::Test {
  using Names = std::set<std::string>;
  const Names released{"vars.json",
                       "runbooks.json",
                       "schedules.json",
                       "schedules.restored",
                       "notify.json",
                       "notify-queue.json",
                       "recovery-notice.json",
                       "deployments.json",
                       "deployment-options.json",
                       "nodes/8001/own-vars.json",
                       "nodes/8002/own-vars.json"};
  test_state::TempFolder folder;
  SystemRandom random;
  const StateDir state = StateDir::open(folder / "state").value();
  const std::string cluster_id = load_cluster_keys(state, random).value().cluster_id;

  ClusterFilesTest() {
    for (const std::string& name : released) state.write(name, "own").value();
  }
  [[nodiscard]] Names found_in(const std::string& place) const {
    Names found;
    for (const std::string& name : released)
      if (std::filesystem::exists(state.path() / place / name)) found.insert(name);
    return found;
  }
};

TEST_F(ClusterFilesTest, a_machine_that_joins_another_cluster_sets_all_of_them_aside) {
  const std::string text(32, 'a');
  JoinedCluster joined{.cluster_id = text,
                       .cluster_key = Secret(text),
                       .gossip_keys = {},
                       .ca_certificate = text,
                       .access_table = Secret(text)};
  joined.gossip_keys.emplace_back(text);
  ASSERT_TRUE(adopt_cluster(state, all_cluster_files(), joined, random));
  EXPECT_EQ(found_in("."), Names());
  EXPECT_EQ(found_in("earlier/" + cluster_id), released);
}

TEST_F(ClusterFilesTest, a_removed_coordinator_keeps_only_those_without_secrets) {
  ASSERT_TRUE(give_up_ca(state, all_cluster_files(), random));
  EXPECT_EQ(found_in("."), (Names{"deployments.json", "deployment-options.json"}));
}

TEST_F(ClusterFilesTest, only_tables_are_accepted_from_a_removed_coordinator) {
  const auto is_kept = [this](const std::string& name) {
    const Value message{{"name", name}, {"table", Value{{"version", 7}}}};
    return keep_parting_table(state, all_cluster_files(), "old", message) &&
           state.read("superseded/" + name + "-of-old.json");
  };
  for (const char* name : {"vars", "runbooks", "schedules", "notify", "deployments"})
    EXPECT_TRUE(is_kept(name)) << name;
  for (const char* name : {"own-vars", "notify-queue", "deployment-options", "access", ""})
    EXPECT_FALSE(is_kept(name)) << name;
}

}  // namespace
}  // namespace p2p
