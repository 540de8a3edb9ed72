#include "state/saved_start.hpp"

#include <string>

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;

struct SavedStartTest : testing::Test {
  TempFolder folder;
  StateDir state = std::move(*StateDir::open(folder / "state"));
  const std::filesystem::path file = folder / "state/network.json";
  const SavedStart worker{.address = "0.0.0.0",
                          .port = 8001,
                          .node_id = "web1",
                          .coordinators = {"10.0.0.5:8001", "[fd00::5]:8001"},
                          .advertise = "10.0.0.7"};
};

TEST_F(SavedStartTest, each_role_finds_how_it_was_started_last) {
  EXPECT_EQ(read_saved_start(state, "worker").value(), std::nullopt);
  ASSERT_TRUE(write_saved_start(state, "worker", worker));
  const SavedStart coordinator{
      .address = "::", .port = 9001, .node_id = "hub", .coordinators = {}, .advertise = {}};
  ASSERT_TRUE(write_saved_start(state, "coordinator", coordinator));
  EXPECT_EQ(read_saved_start(state, "worker").value(), worker);
  EXPECT_EQ(read_saved_start(state, "coordinator").value(), coordinator);
  SavedStart moved = worker;
  moved.port = 65535;
  ASSERT_TRUE(write_saved_start(state, "worker", moved));
  EXPECT_EQ(read_saved_start(state, "worker").value(), moved);
  EXPECT_EQ(mode_of(file), 0600U);
}

TEST_F(SavedStartTest, a_damaged_file_is_named_and_may_be_deleted) {
  ASSERT_TRUE(write_saved_start(state, "worker", worker));
  const std::string good = content(file);
  for (
      const std::string& bad :
      {std::string(), good.substr(0, good.size() / 2), std::string(64, '\0'), std::string("[]"),
       std::string(R"({"format":2})"), std::string(R"({"format":1,"worker":7})"),
       std::string(
           R"({"format":1,"worker":{"address":"","port":65536,"node_id":"","coordinators":[],"advertise":""}})"),
       std::string(
           R"({"format":1,"worker":{"address":"","port":1,"node_id":"","coordinators":[1],"advertise":""}})")}) {
    put(file, bad);
    const auto start = read_saved_start(state, "worker");
    ASSERT_FALSE(start) << bad;
    EXPECT_EQ(start.error().code(), Errc::unavailable);
    EXPECT_TRUE(start.error().message().starts_with(file.native() + ": ")) << start.error().message();
    EXPECT_NE(start.error().message().find("delete it"), std::string::npos) << start.error().message();
  }
  std::filesystem::remove(file);
  EXPECT_EQ(read_saved_start(state, "worker").value(), std::nullopt);
}

TEST_F(SavedStartTest, the_file_of_a_newer_version_is_not_overwritten) {
  put(file, R"({"format":2})");
  EXPECT_FALSE(write_saved_start(state, "worker", worker));
  EXPECT_EQ(content(file), R"({"format":2})");
}

TEST_F(SavedStartTest, what_could_not_be_read_again_is_not_written) {
  SavedStart start = worker;
  start.node_id = std::string(256, 'a');
  EXPECT_EQ(write_saved_start(state, "worker", start).error().code(), Errc::invalid_params);
  start = worker;
  start.coordinators.assign(65, "a:1");
  EXPECT_EQ(write_saved_start(state, "worker", start).error().code(), Errc::invalid_params);
  start.coordinators.assign(64, std::string(255, 'a'));
  ASSERT_TRUE(write_saved_start(state, "worker", start));
  EXPECT_EQ(read_saved_start(state, "worker").value(), start);
}

}  // namespace
}  // namespace p2p
