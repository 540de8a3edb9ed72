#include "cli/connection/saved_tokens.hpp"

#include <filesystem>

#include <gtest/gtest.h>
#include <sys/stat.h>

namespace p2p {
namespace {

const WallTime save_time{std::chrono::seconds(1'795'326'813)};

class SavedTokensTest : public testing::Test {
 protected:
  SavedTokensTest() {
    char name[] = "/tmp/p2p-tokens-XXXXXX";
    folder = ::mkdtemp(name);
  }
  ~SavedTokensTest() override { std::filesystem::remove_all(folder); }
  std::string folder;
};

TEST_F(SavedTokensTest, are_used_until_a_minute_before_they_expire) {
  const SavedTokens tokens(folder, "key");
  EXPECT_TRUE(tokens.read("a:1", save_time).token.empty());
  tokens.write("a:1", "p2p://c/worker/a", Value{{"access_token", "abc"}, {"expires_in", 3600}}, save_time);
  EXPECT_EQ(tokens.read("a:1", save_time).token.reveal(), "abc");
  EXPECT_EQ(tokens.read("a:1", save_time).issuer, "p2p://c/worker/a");
  EXPECT_EQ(tokens.read("a:1", save_time + std::chrono::seconds(3540)).token.reveal(), "abc");
  EXPECT_TRUE(tokens.read("a:1", save_time + std::chrono::seconds(3541)).token.empty());
}

TEST_F(SavedTokensTest, belong_to_one_node_and_one_credential) {
  const SavedTokens eve(folder, "eve"), ann(folder, "ann");
  eve.write("a:1", "p2p://c/worker/a", Value{{"access_token", "abc"}, {"expires_in", 3600}}, save_time);
  ann.write("a:1", "p2p://c/worker/a", Value{{"access_token", "def"}, {"expires_in", 3600}}, save_time);
  EXPECT_TRUE(eve.read("b:1", save_time).token.empty());
  eve.remove_all();
  EXPECT_TRUE(eve.read("a:1", save_time).token.empty());
  EXPECT_EQ(ann.read("a:1", save_time).token.reveal(), "def");
}

TEST_F(SavedTokensTest, remember_up_to_eight_nodes) {
  const SavedTokens eve(folder, "eve");
  EXPECT_TRUE(eve.read_nodes().empty());
  eve.write_nodes({"a:1", "b:1"});
  eve.write_nodes({});
  EXPECT_EQ(eve.read_nodes(), (std::vector<std::string>{"a:1", "b:1"})) << "none known is no news";
  eve.write_nodes(std::vector<std::string>(40, "c:1"));
  EXPECT_EQ(eve.read_nodes().size(), 8U);
  EXPECT_TRUE(SavedTokens(folder, "ann").read_nodes().empty());
  eve.remove_all();
  EXPECT_TRUE(eve.read_nodes().empty());
  EXPECT_TRUE(std::filesystem::is_empty(folder));
}

TEST_F(SavedTokensTest, are_private_and_optional) {
  const SavedTokens tokens(folder, "key");
  tokens.write("a:1", "p2p://c/worker/a", Value{{"access_token", "abc"}, {"expires_in", 3600}}, save_time);
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    struct stat facts{};
    ASSERT_EQ(::stat(file.path().c_str(), &facts), 0);
    EXPECT_EQ(facts.st_mode & 07777, 0600U);
    std::filesystem::resize_file(file.path(), 5);
  }
  EXPECT_TRUE(tokens.read("a:1", save_time).token.empty()) << "a damaged file";
  const SavedTokens nowhere("", "key");
  nowhere.write("a:1", "p2p://c/worker/a", Value{{"access_token", "abc"}, {"expires_in", 3600}}, save_time);
  EXPECT_TRUE(nowhere.read("a:1", save_time).token.empty());
}

}  // namespace
}  // namespace p2p
