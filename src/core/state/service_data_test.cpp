#include "state/service_data.hpp"

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;

TEST(ServiceData, of_the_same_node_is_found_at_its_other_port_until_there_is_some_here) {
  const TempFolder folder;
  const StateDir state = std::move(*StateDir::open(folder / "state"));
  ASSERT_TRUE(state.write("nodes/8001/node_id", "web\n") && state.write("nodes/8002/node_id", "web\n"));
  ASSERT_TRUE(state.directory("nodes/8001/data/notes"));
  EXPECT_FALSE(find_data_at_other_port(state, "web", 8002)) << "an empty folder is no loss";
  ASSERT_TRUE(state.write("nodes/8001/data/notes/all.db", "x"));
  const auto found = find_data_at_other_port(state, "web", 8002);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->port, 8001);
  EXPECT_EQ(found->expected, folder / "state/nodes/8001/data/notes");
  EXPECT_EQ(found->used, folder / "state/nodes/8002/data/notes");
  EXPECT_FALSE(find_data_at_other_port(state, "web", 8001));
  EXPECT_FALSE(find_data_at_other_port(state, "other", 8002)) << "two nodes have data of their own";
  ASSERT_TRUE(state.write("nodes/8002/data/notes/all.db", "y"));
  EXPECT_FALSE(find_data_at_other_port(state, "web", 8002));
}

TEST(ServiceData, of_a_node_without_an_id_of_its_own_is_found_too) {
  const TempFolder folder;
  const StateDir state = std::move(*StateDir::open(folder / "state"));
  ASSERT_TRUE(state.write("nodes/8001/node_id", "coordinator-8001\n"));
  ASSERT_TRUE(state.write("nodes/8001/data/notes/all.db", "x"));
  EXPECT_TRUE(find_data_at_other_port(state, "coordinator-9001", 9001));
  EXPECT_FALSE(find_data_at_other_port(state, "worker-9001", 9001));
  EXPECT_FALSE(find_data_at_other_port(state, "web", 9001));
}

}  // namespace
}  // namespace p2p
