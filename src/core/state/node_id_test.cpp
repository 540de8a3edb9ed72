#include "state/node_id.hpp"

#include <string>

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;

struct NodeIdTest : testing::Test {
  TempFolder folder;
  StateDir state = std::move(*StateDir::open(folder / "state"));

  std::string settle(std::string_view configured, std::string_view role = "coordinator") {
    const auto id = resolve_node_id(state, 8001, configured, role);
    return id ? id->id : std::string(errc_name(id.error().code())) + ": " + id.error().message();
  }
};

TEST_F(NodeIdTest, the_default_is_role_and_port) {
  EXPECT_EQ(settle(""), "coordinator-8001");
  EXPECT_EQ(content(folder / "state/nodes/8001/node_id"), "coordinator-8001\n");
  EXPECT_EQ(settle("", "worker"), "worker-8001") << "a default of another role is not taken over";
}

TEST_F(NodeIdTest, a_given_id_is_stored) {
  EXPECT_EQ(settle("alpha"), "alpha");
  EXPECT_EQ(settle(""), "alpha");
  EXPECT_EQ(settle("", "worker"), "alpha");
  EXPECT_EQ(settle("beta"), "beta");
  EXPECT_EQ(settle(""), "beta");
}

TEST_F(NodeIdTest, a_file_that_an_editor_on_windows_has_saved_is_read) {
  ASSERT_TRUE(state.write("nodes/8001/node_id",
                          "\xEF\xBB\xBF"
                          "alpha \r\n"));
  EXPECT_EQ(settle(""), "alpha");
}

TEST_F(NodeIdTest, each_port_has_its_own_id) {
  EXPECT_EQ(settle("alpha"), "alpha");
  EXPECT_EQ(resolve_node_id(state, 8002, "", "worker")->id, "worker-8002");
}

TEST_F(NodeIdTest, an_invalid_id_is_refused) {
  for (const char* invalid : {"Alpha", "-a", ".a", "a b", "a/b", "..", "a\n", "\xC3\xA9"}) {
    EXPECT_TRUE(settle(invalid).starts_with("invalid_params: node id '")) << invalid;
  }
  EXPECT_TRUE(is_node_id(std::string(63, 'a')));
  EXPECT_FALSE(is_node_id(std::string(64, 'a')));
  EXPECT_FALSE(is_node_id(""));
}

TEST_F(NodeIdTest, a_reserved_word_is_refused) {
  for (const char* word : {"auto", "local", "all", "coordinator", "worker", "client"}) {
    EXPECT_FALSE(is_node_id(word)) << word;
    EXPECT_TRUE(settle(word).starts_with("invalid_params: node id '" + std::string(word) + "' is reserved"))
        << settle(word);
  }
  EXPECT_EQ(settle("all-1"), "all-1");
}

TEST_F(NodeIdTest, a_refused_id_is_not_stored) {
  const auto refused = [this](std::string_view configured) {
    const auto settled = resolve_node_id(state, 8001, configured, "worker");
    return settled && restore_node_id(state, 8001, *settled, "worker").has_value();
  };
  ASSERT_TRUE(refused("alpha"));
  EXPECT_EQ(settle("", "worker"), "worker-8001");
  ASSERT_EQ(settle("beta", "worker"), "beta");
  ASSERT_TRUE(refused("alpha"));
  EXPECT_EQ(settle("", "worker"), "beta") << "the name before is back";
  ASSERT_TRUE(refused("beta"));
  EXPECT_EQ(settle("", "worker"), "beta") << "an earlier start used it successfully";
}

TEST_F(NodeIdTest, a_damaged_file_is_reported_and_repaired_by_a_given_id) {
  ASSERT_EQ(settle("alpha"), "alpha");
  put(folder / "state/nodes/8001/node_id", "");
  EXPECT_TRUE(settle("").starts_with("unavailable: " + (folder / "state/nodes/8001/node_id").native()));
  EXPECT_EQ(settle("alpha"), "alpha");
  EXPECT_EQ(settle(""), "alpha");
}

TEST_F(NodeIdTest, the_api_socket_of_a_killed_node_does_not_prevent_a_start) {
  const std::filesystem::path socket = folder.path() / "state" / api_socket(8001);
  ASSERT_TRUE(state.directory("nodes/8001/run"));
  ASSERT_EQ(::mknod(socket.c_str(), S_IFSOCK | 0600, 0), 0);
  EXPECT_TRUE(StateDir::open(folder / "state"));
}

}  // namespace
}  // namespace p2p
